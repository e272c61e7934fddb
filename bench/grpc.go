package main

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// guberGRPC asks gubernator for size checks at a time over one connection, which is cheapest for it.
// The two messages are written and read by their field numbers: its package would bring in
// Kubernetes and etcd.
func guberGRPC(size int) connector {
	return func(l *lab, s *system) (driver, error) {
		client, err := grpc.NewClient(s.other, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		l.cleanups = append(l.cleanups, func() { _ = client.Close() }) // all answers are read
		return l.callers(connections, size, func(ctx context.Context) error {
			var request, answer emptypb.Empty
			request.ProtoReflect().SetUnknown(rateLimitRequests(size))
			if err := client.Invoke(ctx, "/pb.gubernator.V1/GetRateLimits", &request, &answer); err != nil {
				return err
			}
			if said := answer.ProtoReflect().GetUnknown(); admissions(said) != size {
				return fmt.Errorf("not all are admitted: %.400q", said)
			}
			return nil
		}), nil
	}
}

// rateLimitRequests returns a GetRateLimitsReq for n random keys.
func rateLimitRequests(n int) (all []byte) {
	text := func(b []byte, field protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), value)
	}
	var one []byte
	for range n {
		one = text(text(one[:0], 1, []byte("default")), 2, appendKey(nil, randomKey()))
		for i, value := range []int64{1, limitCount, limitPeriod.Milliseconds()} { // hits, limit, duration
			one = protowire.AppendVarint(protowire.AppendTag(one, protowire.Number(3+i), protowire.VarintType), uint64(value))
		}
		all = text(all, 1, one)
	}
	return all
}

// admissions counts those in a GetRateLimitsResp, up to the first that is none.
func admissions(all []byte) (n int) {
	const status, failure = 1, 5 // fields that an admission leaves out
	for ; len(all) > 0; n++ {
		one, size := protowire.ConsumeBytes(all[1:])
		if size < 0 {
			return n
		}
		for all = all[1+size:]; len(one) > 0; {
			field, _, size := protowire.ConsumeField(one)
			if size < 0 || field == status || field == failure {
				return n
			}
			one = one[size:]
		}
	}
	return n
}
