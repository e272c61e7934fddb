package remote

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestBacklogDelaysNoUrgentMessageAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 100 * time.Millisecond
		sent := make(chan int, 1000)
		b := Batcher{Max: 10, Send: func(messages [][]byte, _ time.Time) ([][]byte, error) {
			sent <- len(messages)
			time.Sleep(roundTrip)
			return messages, nil
		}}
		began := time.Now()
		backlog := make([]*Pending, 9000)
		for i := range backlog {
			backlog[i] = &Pending{SendBy: began.Add(time.Second)}
		}
		b.Submit(backlog...)
		urgent := &Pending{Urgent: true}
		b.Submit(urgent)

		<-urgent.Done
		if took := time.Since(began); took != stall+roundTrip {
			t.Errorf("the urgent message took %v", took)
		}

		answered := 1
		for _, p := range backlog {
			<-p.Done
			if !errors.Is(p.Err, ErrExpired) {
				answered++
			}
		}
		close(sent)
		for n := range sent {
			answered -= n
		}
		if took := time.Since(began); took != time.Second+roundTrip || answered != 0 {
			t.Errorf("the backlog took %v, and %d more messages were answered than sent", took, answered)
		}
	})
}
