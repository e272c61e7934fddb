package main

import "bufio"

var limitVsHTTPRate = comparison{"`Limit` / httprate, through net/http", localRun("Murmurate, Limit", "Limit"), localRun("httprate", "httprate")}

// localRun is one instance of the application, with a library that counts in its process.
func localRun(name, library string) run {
	start := func(l *lab) (*system, error) {
		program, err := l.program(".", "./app")
		if err != nil {
			return nil, err
		}
		s := new(system)
		s.apps, err = l.addresses(1, 1)
		if err != nil {
			return nil, err
		}
		return s, s.add(l, nil, program, "-listen", s.apps[0], "-local", library, "-count", "1000", "-period", "1m")
	}
	return run{name, &contender{start}, localRequest{appRequest{1}}.connect}
}

// localRequest is an appRequest whose answer need not list its policies, because httprate's does not.
type localRequest struct{ appRequest }

func (r localRequest) connect(l *lab, s *system) (driver, error) { return l.connectToApps(r, s) }

func (localRequest) readAnswer(in *bufio.Reader) (tally, error) {
	return webRequest{headers: true}.readAnswer(in)
}
