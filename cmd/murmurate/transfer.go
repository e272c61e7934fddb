package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// transferIdle is how long a transfer may make no progress. It may take any time in all.
const transferIdle = time.Minute

var errTransferIdle = fmt.Errorf("nothing was transferred for %v: check the node, the network and any pipe, and try again", transferIdle)

// transfer sends a request whose body or answer may be large, and returns the body of an
// answer of the wanted type. The other errors are those of do.
func (c *client) transfer(request *http.Request, want string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	idle := time.AfterFunc(transferIdle, func() { cancel(errTransferIdle) })
	request = request.WithContext(ctx)
	request.Header.Set("Accept", want)
	if request.ContentLength != 0 {
		request.Body = &watchedBody{request.Body, ctx, idle, func() {}}
	}
	end := func() {
		idle.Stop()
		cancel(nil)
	}
	response, err := http.DefaultClient.Do(request) //nolint:bodyclose // the caller closes it
	if err != nil {
		defer end()
		if stalled(ctx) {
			return nil, &unreachableError{fmt.Sprintf("%s: %v", c.server, errTransferIdle)}
		}
		return nil, c.unreachable(err)
	}
	body := &watchedBody{response.Body, ctx, idle, end}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if response.StatusCode == http.StatusOK && kind == want {
		return body, nil
	}
	defer func() { _ = body.Close() }()
	if kind != "application/problem+json" {
		return nil, fmt.Errorf("%s %s answered %s with another type than %s: is %s a murmurate node, and does a proxy limit the request?",
			request.Method, request.URL.Path, response.Status, want, c.server)
	}
	target := strings.TrimPrefix(request.URL.String(), strings.TrimSuffix(c.server, "/"))
	a := answer{status: response.StatusCode, server: c.server, target: target}
	a.body, err = io.ReadAll(io.LimitReader(body, maxAnswer))
	if err != nil {
		return nil, c.unreachable(err)
	}
	return nil, c.newProblem(a)
}

// stalled reports whether a transfer was canceled for lack of progress. The errors of HTTP/2
// do not tell.
func stalled(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errTransferIdle) }

// watchedBody restarts a timer at each read.
type watchedBody struct {
	io.ReadCloser
	ctx    context.Context
	idle   *time.Timer
	closed func()
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.idle.Reset(transferIdle)
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, context.Canceled) && stalled(b.ctx) {
		err = errTransferIdle
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.closed()
	return b.ReadCloser.Close()
}

func onTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// progressBar shows the progress of a transfer. The zero value shows nothing.
type progressBar struct{ bar *progressbar.ProgressBar }

// progressSteps is the resolution of a progressBar.
const progressSteps = 1000

// newProgressBar returns a bar on standard error, if that is a terminal.
func (sh *shell) newProgressBar() progressBar {
	if !onTerminal(sh.stderr) {
		return progressBar{}
	}
	return progressBar{progressbar.NewOptions64(progressSteps, progressbar.OptionSetWriter(sh.stderr), progressbar.OptionThrottle(100*time.Millisecond))}
}

func (p progressBar) set(done, total int64) {
	if p.bar != nil && total > 0 {
		_ = p.bar.Set64(min(done*progressSteps/total, progressSteps-1)) // a terminal that has gone shows nothing
	}
}

func (p progressBar) clear() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
