package custody

import "testing"

// I14: clients come and go within one epoch.
func TestReportsOfClientsAreNotKept(t *testing.T) {
	t.Parallel()
	c := silentCustody(t, "a")
	report := parcel{kind: parcelReport, epoch: c.view.Epoch}
	if answer := c.Receive("client", report.encode()); answer[0] != answerTaken || len(c.reports)+len(c.lost) > 0 {
		t.Errorf("answered %v, and kept %v and %v", answer, c.reports, c.lost)
	}
}
