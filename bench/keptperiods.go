package main

import (
	"fmt"
	"time"
)

// The figures of a node's memory for closed periods.
const (
	twelveVsOnePeriod = "Memory with twelve kept periods / with one"
	twelveVsNoPeriod  = "Memory with twelve kept periods / with none closed"
)

// keptPeriods compares three lone nodes that have the same keys, and different numbers of closed periods.
func (l *lab) keptPeriods() error {
	const (
		periods = 13
		period  = 3 * time.Second
	)
	type keeper struct {
		name, settings string
		system         *system
		resident       float64
	}
	shortQuota := fmt.Sprintf("limits: [{algorithm: quota, rate: 1000/%v}]", period)
	twelve := &keeper{name: "Twelve kept periods", settings: "keep_usage: 400d, " + shortQuota}
	one := &keeper{name: "One kept period", settings: shortQuota}
	none := &keeper{name: "No closed period", settings: "limits: [{algorithm: quota, rate: 1000/year}]"}
	keepers := []*keeper{twelve, one, none}

	for _, k := range keepers {
		s, err := nodes{count: 1, disks: true, config: "policies: [{name: default, store_keys: true, " + k.settings + "}]"}.start(l)
		if err != nil {
			return err
		}
		k.system = s
	}
	var nextPeriod time.Time
	for left := periods; left > 0; left-- {
		time.Sleep(time.Until(nextPeriod))
		for _, k := range keepers {
			if k != twelve && left > 2 {
				continue // it would not keep this period
			}
			if err := l.fill(k.system, fewRows); err != nil {
				return err
			}
			if k == twelve {
				// A node's time can be a little behind the system's.
				nextPeriod = time.Now().Truncate(period).Add(period + 50*time.Millisecond)
			}
		}
	}
	for _, k := range keepers {
		used, err := usageOf(k.system.processes...)
		if err != nil {
			return err
		}
		k.resident = float64(used.resident)
		l.figures.add(k.name+": resident MiB", k.resident/mebibyte)
	}
	l.figures.add(twelveVsOnePeriod, twelve.resident/one.resident)
	l.figures.add(twelveVsNoPeriod, twelve.resident/none.resident)

	got, err := l.export(l.ctx, twelve.system, "all")
	if err == nil && got.rows != periods*fewRows {
		return fmt.Errorf("the node has kept %d rows, want %d", got.rows, periods*fewRows)
	}
	return err
}
