// Priority floods a limit with low-priority calls, and counts the high-priority calls that
// still pass. See docs/guides/recipes.md#give-important-traffic-priority.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/policy"
)

// A round lasts 20 ms, and has one high-priority call after the low-priority ones.
const rounds, lowPerRound = 250, 10

// checker is a client or a node.
type checker interface {
	Check(context.Context, policy.Request) (policy.Decision, error)
}

func main() {
	ctx := context.Background()
	servers := cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380")
	nodes := strings.Split(servers, ",")
	limits, err := client.New(client.Options{Addresses: nodes})
	if err != nil {
		log.Fatal(err)
	}
	admitted, err := flood(ctx, limits)
	if err := errors.Join(err, limits.Close(ctx)); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("high: %d of %d admitted\n", admitted["high"], rounds)
	fmt.Printf("low: %d of %d admitted\n", admitted["low"], rounds*lowPerRound)
}

// flood returns the number of admitted calls of each priority.
func flood(ctx context.Context, limits checker) (map[string]int, error) {
	admitted := make(map[string]int)
	tick := time.Tick(20 * time.Millisecond)
	for range rounds {
		<-tick
		for i := range lowPerRound + 1 {
			priority := "low"
			if i == lowPerRound {
				priority = "high"
			}
			d, err := limits.Check(ctx, policy.Request{
				Policy:     "backend",
				Attributes: policy.Values{Attrs: map[string]string{"priority": priority}},
			})
			if err != nil {
				return nil, err
			}
			if d.Allowed {
				admitted[priority]++
			}
		}
	}
	return admitted, nil
}
