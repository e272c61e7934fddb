package accesslog

import (
	"testing"
	"time"
)

func TestEarlierTimesDoNotChangeLaterOnes(t *testing.T) {
	t.Parallel()
	paris, err := time.LoadLocation("Europe/Paris")
	if err != nil {
		t.Skip(err)
	}
	var stamps []string
	for _, date := range []string{"31/Mar/2024:", "01/Apr/2024:", "31/Apr/2024:", "2024-03-31T", "1970-01-01T"} {
		for _, clock := range []string{"00:30:00", "23:59:59.25", "23:59:60", "24:00:00", "10:0x:03", "1:05:030"} {
			for _, zone := range []string{"", "Z", " +0200", "-07:00", " CEST", " PM", " +9900"} {
				stamps = append(stamps, date+clock+zone)
			}
		}
	}
	for _, s := range stamps {
		want, wantErr := (&timeParser{location: paris}).parse(s, "")
		for _, earlier := range stamps {
			p := timeParser{location: paris}
			_, _ = p.parse(earlier, "")
			if got, err := p.parse(s, ""); !got.Equal(want) || (err == nil) != (wantErr == nil) {
				t.Fatalf("%q after %q: got %v, %v; want %v, %v", s, earlier, got, err, want, wantErr)
			}
		}
	}
}
