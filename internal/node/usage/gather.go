package usage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/node/peercall"
)

// gather returns the rows of the first partitions of q, and of at least one. They use the memory of a.
func (s *Service) gather(ctx context.Context, q *readRequest, a *answers) (partitions [][]row, err error) {
	attempt := *q
	err = retry(ctx, func() error {
		reasons := s.askOwners(ctx, &attempt, a)
		for _, p := range attempt.Partitions {
			rows, answered := a.byPartition[p]
			if !answered {
				break
			}
			partitions = append(partitions, rows)
		}
		if len(partitions) > 0 {
			return nil
		}
		attempt.Partitions = q.Partitions[:1] // the others would be read in vain
		if len(reasons) == 0 {
			return errors.New("the owner of some keys is down or changing")
		}
		slices.Sort(reasons)
		return errors.New(strings.Join(reasons, "; "))
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the usage of all keys, so try again later: %w", err)
	}
	return partitions, nil
}

// askOwners sends q to all owners, because only they know for certain which partitions they have. It fills
// a, and returns why partitions may be missing. A partition that has just moved can be answered twice.
func (s *Service) askOwners(ctx context.Context, q *readRequest, a *answers) (reasons []string) {
	body, _ := json.Marshal(q) // strings and numbers cannot fail
	owners := append(s.node.Calls.Owners(), s.node.Name)
	replies := make(chan peercall.Reply, len(owners))
	for _, name := range owners {
		go func() {
			response, err := s.node.Calls.Call(ctx, name, readService, body, requestTimeout)
			replies <- peercall.Reply{Member: name, Body: response, Err: err}
		}()
	}
	a.reset()
	for range owners {
		reply := <-replies
		if reply.Err == nil {
			reply.Err = a.add(reply.Body)
		}
		if reply.Err != nil {
			reasons = append(reasons, peerError(reply.Member, reply.Err).Error())
		}
	}
	return reasons
}
