package main

import (
	"bufio"
	"fmt"
)

// overRESP connects a generator to a system's Redis listener.
func overRESP(p protocol) connector {
	return func(l *lab, s *system) (driver, error) {
		g, err := l.newGenerator(p, []string{s.other}, nil, connections)
		return g.saturate, err
	}
}

// increx is the protocol of a pipeline of INCREX commands.
type increx struct{ depth int }

func (p increx) appendRequest(b []byte, next func() int64) []byte {
	for range p.depth {
		b = append(b, "*7\r\n$6\r\nINCREX\r\n$11\r\n"...)
		b = appendKey(b, uniformKeys+next()) // always six digits
		b = append(b, "\r\n$6\r\nUBOUND\r\n$7\r\n1000000\r\n$2\r\nEX\r\n$4\r\n3600\r\n$3\r\nENX\r\n"...)
	}
	return b
}

// readAnswer expects each reply to be an array of the count and the increment 1.
func (p increx) readAnswer(in *bufio.Reader) (tally, error) {
	for range p.depth {
		for _, want := range [...]string{"*2\r\n", "", ":1\r\n"} {
			line, err := in.ReadSlice('\n')
			if err != nil {
				return tally{}, err
			}
			if want != "" && string(line) != want {
				return tally{}, fmt.Errorf("not admitted (INCREX needs Redis 8.8): %.200q", line)
			}
		}
	}
	return tally{admitted: p.depth}, nil
}
