package scenario

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// cut blocks traffic between two groups of nodes, or only from the first to the second.
type cut struct {
	from, to []string
	oneWay   bool
	reject   bool // connections are refused instead of timing out
}

func parseCut(in *args) step {
	reject := in.flag("reject")
	text := in.argument("what to cut")
	for _, sign := range []string{"|", ">"} {
		if from, to, ok := strings.Cut(text, sign); ok {
			if reject && sign == ">" {
				in.errorf("reject needs a cut both ways, such as 1|2,3")
			}
			return &cut{in.nodeList(from), in.nodeList(to), sign == ">", reject}
		}
	}
	in.errorf("what to cut must be 1|2,3 (both ways) or 1>2 (what 1 sends to 2), got %q", text)
	return nil
}

func (c *cut) run(r *run) (answer, error) {
	return nil, r.changeNetwork(func() {
		switch {
		case c.reject:
			r.nodes.Reject(c.from, c.to)
		case c.oneWay:
			r.nodes.CutOneWay(c.from, c.to)
		default:
			r.nodes.Cut(c.from, c.to)
		}
		r.health.cut = true
	})
}

type heal struct{}

func parseHeal(*args) step { return heal{} }

func (heal) run(r *run) (answer, error) {
	return nil, r.changeNetwork(func() {
		r.nodes.Heal()
		r.health.cut = false
	})
}

type setDelay struct{ base, jitter time.Duration }

func parseDelay(in *args) step {
	return &setDelay{in.duration("the delay", in.argument("the delay")), in.duration("jitter", in.option("jitter", "0s"))}
}

func (s *setDelay) run(r *run) (answer, error) {
	return nil, r.changeNetwork(func() {
		r.nodes.Delay(s.base, s.jitter)
		// A call goes there and back, perhaps by way of a redirect.
		r.health.late = 8*(s.base+s.jitter) > r.deadline()
	})
}

// fraction consumes a percentage, and returns it as a probability from 0 to 1.
func (in *args) fraction() float64 {
	text := in.argument("the percentage")
	number, percent := strings.CutSuffix(text, "%")
	p, err := strconv.ParseFloat(number, 64)
	if err != nil || !percent || p < 0 || p > 100 {
		in.errorf("must be 0%% to 100%%, got %q", text)
	}
	return p / 100
}

type setLoss struct{ fraction float64 }

func parseLoss(in *args) step { return &setLoss{in.fraction()} }

func (s *setLoss) run(r *run) (answer, error) {
	return nil, r.changeNetwork(func() {
		r.nodes.Loss(s.fraction)
		r.health.lossy = s.fraction > 0
	})
}

type setDuplicate struct{ fraction float64 }

func parseDuplicate(in *args) step { return &setDuplicate{in.fraction()} }

// run ends no healthy period, because duplicates are harmless.
func (s *setDuplicate) run(r *run) (answer, error) {
	if r.nodes == nil {
		return nil, errNoNodes
	}
	r.nodes.Duplicate(s.fraction)
	return nil, nil
}

// setSlow delays what one node sends and receives. 0s ends it.
type setSlow struct {
	name  string
	extra time.Duration
}

func parseSlow(in *args) step {
	return &setSlow{in.node("the node"), in.duration("how slow", in.argument("how slow"))}
}

func (s *setSlow) run(r *run) (answer, error) {
	return nil, r.changeNetwork(func() {
		r.nodes.Slow(s.name, s.extra)
		if r.health.slow == nil {
			r.health.slow = make(map[string]bool)
		}
		r.health.slow[s.name] = s.extra > 0
		if s.extra == 0 {
			delete(r.health.slow, s.name)
		}
	})
}

var errNoNodes = errors.New("there is no node yet: start some first")

// changeNetwork calls do with r.mu held, and records the change in r.health.
func (r *run) changeNetwork(do func()) error {
	if r.nodes == nil {
		return errNoNodes
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
	r.health.noteChange(false)
	return nil
}
