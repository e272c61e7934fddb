package usage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/peercall"
)

// gather returns the encoded rows of the first partitions of q, and of at least one.
func (s *Service) gather(ctx context.Context, q *readRequest) (partitions [][]byte, err error) {
	attempt := *q
	err = retry(ctx, func() error {
		answers, reasons := s.askOwners(ctx, &attempt)
		for _, p := range attempt.Partitions {
			rows, answered := answers[p]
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

// askOwners sends q to all owners, because only they know for certain which partitions they have. It returns
// the rows by partition, and why others may be missing. A partition that has just moved can be answered twice.
func (s *Service) askOwners(ctx context.Context, q *readRequest) (answers map[int][]byte, reasons []string) {
	body, _ := json.Marshal(q) // strings and numbers cannot fail
	owners := append(s.node.Calls.Owners(), s.node.Name)
	replies := make(chan peercall.Reply, len(owners))
	for _, name := range owners {
		go func() {
			response, err := s.node.Calls.Call(ctx, name, readService, body, requestTimeout)
			replies <- peercall.Reply{Member: name, Body: response, Err: err}
		}()
	}
	answers = make(map[int][]byte, len(q.Partitions))
	for range owners {
		reply := <-replies
		if reply.Err != nil {
			reasons = append(reasons, peerError(reply.Member, reply.Err).Error())
		}
		for r := (codec.Reader{Rest: reply.Body}); len(r.Rest) > 0; {
			p := int(r.Uvarint())
			rows := r.Take(r.Uint64())
			if r.Bad {
				break
			}
			answers[p] = rows
		}
	}
	return answers, reasons
}
