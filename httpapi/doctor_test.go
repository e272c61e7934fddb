package httpapi

import (
	"context"

	"github.com/murmurate/murmurate/internal/doctor"
)

// Doctor returns a report with every field.
func (*fakeNode) Doctor(context.Context) doctor.Report {
	return doctor.NewReport([]doctor.Member{
		{Name: "n1", Owner: true, Examination: doctor.Examination{Findings: doctor.Memory{}.Findings()}},
		{Name: "n2", NotExamined: "it did not answer"},
	})
}
