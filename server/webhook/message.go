package webhook

import (
	"time"

	"github.com/murmurate/murmurate/policy"
)

const eventType = "limit.threshold_crossed"

// message is the body of a request, and the form in which an event is saved.
type message struct {
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      eventData `json:"data"`
}

// eventData is the JSON form of a policy.ThresholdEvent.
type eventData struct {
	ID          string    `json:"id"`
	Policy      string    `json:"policy"`
	Limit       string    `json:"limit"`
	Threshold   int       `json:"threshold"`
	Used        int64     `json:"used"`
	Count       int64     `json:"count"`
	Unit        string    `json:"unit"`
	Money       money     `json:"money,omitzero"`
	Shadow      bool      `json:"shadow,omitempty"`
	PeriodStart time.Time `json:"period_start,omitzero"`
	PeriodEnd   time.Time `json:"period_end,omitzero"`
	Fingerprint string    `json:"fingerprint"`
	Key         string    `json:"key,omitempty"`
}

// money repeats the usage and count of a money limit as decimal amounts.
type money struct {
	Currency string `json:"currency"`
	Used     string `json:"used"`
	Limit    string `json:"limit"`
}

func newMessage(e *policy.ThresholdEvent) message {
	data := eventData{
		ID: e.ID, Policy: e.Policy, Limit: e.Limit, Threshold: e.Threshold, Used: e.Used, Count: e.Count, Unit: e.Unit,
		Shadow: e.Shadow, PeriodStart: e.PeriodStart.UTC(), PeriodEnd: e.PeriodEnd.UTC(), Fingerprint: e.Fingerprint, Key: e.Key,
	}
	if e.Currency != "" {
		data.Money = money{Currency: e.Currency, Used: policy.Amount(e.Used).String(), Limit: policy.Amount(e.Count).String()}
	}
	return message{Type: eventType, Timestamp: e.Time.UTC().Truncate(time.Millisecond), Data: data}
}
