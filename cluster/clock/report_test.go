package clock

import (
	"strings"
	"testing"
	"time"
)

func TestALoneNodeReportsAnImpossibleDate(t *testing.T) {
	t.Parallel()
	const today = 60 * year
	for want, got := range map[string]string{
		"the clock shows the year 1970: set it":   DescribeOwn(time.Hour, 0),
		"the time for windows is 60 years behind": DescribeOwn(time.Hour, -today),
		"the time for windows is 40 days ahead":   DescribeOwn(today, 40*24*time.Hour),
		"the time for windows is 84h0m0s behind":  DescribeOwn(today, -84*time.Hour),
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if report := DescribeOwn(today, 0); report != "" {
		t.Errorf("a right clock gets the report %q", report)
	}
}
