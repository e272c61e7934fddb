package fieldtest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// recorder collects the errors of a test.
type recorder struct {
	testing.TB
	errors []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func TestCheckNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	type item struct{ Price, Weight int }
	type order struct {
		Name  string
		Items []item
	}
	whole := func(o order) (order, error) { return o, nil }
	refused := func(o order) (order, error) { return o, errors.New("too heavy") }
	weightless := func(o order) (order, error) {
		o.Items = []item{{Price: o.Items[0].Price}}
		return o, nil
	}
	filled := []order{Filled[order]()}
	weight := map[string]string{"Items.Weight": "a reason"}

	for want, e := range map[string]Encoding[order]{
		"":                                    {Samples: filled, Carry: weightless, Exceptions: weight},
		"order.Items.Weight is dropped":       {Samples: filled, Carry: weightless},
		"carry it in order.go":                {Samples: filled, Carry: weightless, Files: "order.go"},
		"order.Items.Weight is not dropped":   {Samples: filled, Carry: whole, Exceptions: weight},
		"has no field Size":                   {Samples: filled, Carry: whole, Exceptions: map[string]string{"Size": "a reason"}},
		"no sample sets fieldtest.order.Name": {Samples: []order{{Items: filled[0].Items}}, Carry: whole},
		"does not arrive: too heavy":          {Samples: filled, Carry: refused},
	} {
		r := &recorder{TB: t}
		e.Check(r)
		got := strings.Join(r.errors, "\n")
		if len(r.errors) > 1 || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got the errors %q, want %q", r.errors, want)
		}
	}
}

func TestLimitsAreValid(t *testing.T) {
	t.Parallel()
	for _, l := range Limits() {
		if err := l.Validate(); err != nil {
			t.Errorf("%v: make the %v of Limits valid", err, l.Algorithm)
		}
	}
}
