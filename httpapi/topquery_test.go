package httpapi

import (
	"net/url"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
)

func TestTopQuery(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]topkeys.Query{
		"":                                 {Limit: 20, Window: 5 * time.Minute},
		"limit=&policy=&window=":           {Limit: 20, Window: 5 * time.Minute},
		"limit=1&policy=api&window=1h0m0s": {Policy: "api", Limit: 1, Window: time.Hour},
		"limit=100&window=60s":             {Limit: 100, Window: time.Minute},
		"window=15min":                     {Limit: 20, Window: 15 * time.Minute},
	} {
		values, _ := url.ParseQuery(query)
		if got, err := topQuery(values); got != want || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", query, got, err, want)
		}
	}
}
