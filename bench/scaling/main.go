// Scaling simulates clusters of 3 to 100 nodes, and prints the figures for design/scaling.md.
package main

import (
	"fmt"
	"log"
	"math"
	"time"

	"github.com/murmurate/murmurate/cluster/hotkey"
)

func main() {
	fmt.Println("| nodes | keys | hot keys | calls between nodes/s | of them to the busiest | hops per check | mean µs added | admitted, % of ideal | excess |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|")
	for _, nodes := range []int{3, 10, 30, 100} {
		for _, power := range []int{5, 6, 7} {
			row(nodes, power, "on", hotkey.Options{})
		}
		row(nodes, 7, "off", hotkey.Options{NoLoans: true, NoDenials: true})
	}
}

func row(nodes, power int, name string, hot hotkey.Options) {
	const seconds = 2
	o, err := simulate(setting{nodes: nodes, keys: int(math.Pow10(power)), perNode: 10_000, lasts: seconds * time.Second, hot: hot})
	if err != nil {
		log.Fatal(err)
	}
	hops := float64(o.hops) / float64(o.checks)
	fmt.Printf("| %d | 10^%d | %s | %d | %d | %.2f | %.0f | %.1f | %d |\n", nodes, power, name, (o.hops+o.returns)/seconds, o.busiest()/seconds,
		hops, hops*2*float64(oneWay.Microseconds()), 100*float64(o.admitted)/float64(o.due), o.excess)
}
