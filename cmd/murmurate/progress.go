package main

import (
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// progress shows how much of that time has gone by, until done is called, if standard
// error is a terminal.
func (sh *shell) progress(of time.Duration) (done func()) {
	if file, ok := sh.stderr.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
		return func() {}
	}
	bar := progressbar.NewOptions64(int64(of), progressbar.OptionSetWriter(sh.stderr), progressbar.OptionClearOnFinish())
	began := time.Now()
	stop := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for tick := time.Tick(100 * time.Millisecond); ; {
			select {
			case now := <-tick:
				_ = bar.Set64(int64(min(now.Sub(began), of))) // a terminal that has gone shows nothing
			case <-stop:
				_ = bar.Finish()
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}
