package main

import (
	"os"
	"path/filepath"
)

// againstCommit compares the Redis counter commands of this tree with those of l.against.
func (l *lab) againstCommit() error {
	source := filepath.Join(l.dir, "earlier")
	if err := os.Mkdir(source, 0o700); err != nil {
		return err
	}
	archive, program := source+".tar", filepath.Join(source, "murmurate")
	for _, command := range [][]string{
		{"git", "-C", "..", "archive", "--output", archive, l.against},
		{"tar", "-xf", archive, "-C", source},
		{"go", "-C", source, "build", "-o", program, "./cmd/murmurate"},
	} {
		if _, err := l.output(command...); err != nil {
			return err
		}
	}
	earlier := &contender{nodes{count: 1, listener: "--redis", program: program}.start}
	compare := func(name string, p protocol) comparison {
		return comparison{
			name + " / " + l.against,
			run{"This tree, " + name, redisNode, overRESP(p)},
			run{l.against + ", " + name, earlier, overRESP(p)},
		}
	}
	return comparing(compare("INCR", incr{}), compare("INCREX", increx{1}), compare("INCREX pipelines", increx{32}))(l)
}
