package server

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

// reloads records the result of the last reload.
type reloads struct {
	last             atomic.Pointer[lastReload]
	applied, refused atomic.Uint64 // since the start
}

type lastReload struct {
	fault   string    // why the configuration was not applied; empty if it was
	success time.Time // when the configuration in effect was read
}

func (r *reloads) succeeded(at time.Time) { r.last.Store(&lastReload{success: at}) }

func (r *reloads) failed(err error) {
	r.last.Store(&lastReload{fault: summary(err), success: r.last.Load().success})
}

// summary describes the first error for /readyz.
func summary(err error) string {
	if errors.Is(err, policy.ErrProtected) { // its text names policies, and /readyz needs no token
		return "it would lose the counts of a protected policy; see the log"
	}
	if errors.Is(err, policy.ErrNewCounter) {
		return "it would give a new counter to a durable limit that is in use; see the log"
	}
	faults, ok := errors.AsType[*config.Faults](err)
	if !ok {
		return err.Error()
	}
	first := withoutValues(faults.List[0]).String()
	if more := len(faults.List) - 1; more > 0 {
		return fmt.Sprintf("%s (and %d more)", first, more)
	}
	return first
}

var (
	// publicSetting matches the settings that hold file names or limits.
	publicSetting = regexp.MustCompile(`^policies_dir$|(\.tls|limits\[\d+\])\.[a-z_]+$`)
	settingPath   = regexp.MustCompile(`^[a-z0-9_.\[\]]*`)
	leadingWords  = regexp.MustCompile(`^[A-Za-z0-9 -]*`)
)

// withoutValues keeps the location of f and drops what it may quote from the
// configuration, which can be secret: /readyz needs no token. A path can contain
// a value too, after a typo such as "value:secret".
func withoutValues(f config.Fault) config.Fault {
	if publicSetting.MatchString(f.Path) {
		return f
	}
	if f.Path == "" { // a syntax or read error, which starts with its kind
		f.Detail = strings.TrimSpace(leadingWords.FindString(f.Detail))
	} else {
		f.Path = settingPath.FindString(f.Path)
		f.Detail = "invalid"
	}
	f.Detail += "; see the log"
	return f
}

// metric answers scrapes.
func (r *reloads) metric() observe.Reload {
	last := r.last.Load()
	return observe.Reload{OK: last.fault == "", Success: last.success}
}

// activity answers the dashboard.
func (r *reloads) activity() activity.Reloads {
	return activity.Reloads{Applied: r.applied.Load(), Refused: r.refused.Load(), Fault: r.last.Load().fault}
}

// condition is that of the configuration in /readyz.
func (r *reloads) condition() httpapi.Condition {
	c := httpapi.Condition{Name: "config", OK: true}
	if fault := r.last.Load().fault; fault != "" {
		c.OK = false
		c.Detail = "the configuration was not reloaded: " + fault
	}
	return c
}
