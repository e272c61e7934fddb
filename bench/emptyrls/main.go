// Emptyrls is the floor that ShouldRateLimit is measured against: a gRPC handler that
// decides nothing and returns an answer of the same shape.
package main

import (
	"context"
	"flag"
	"log"
	"net"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
)

var answer = &rls.RateLimitResponse{
	OverallCode: rls.RateLimitResponse_OK,
	Statuses: []*rls.RateLimitResponse_DescriptorStatus{{
		Code:               rls.RateLimitResponse_OK,
		CurrentLimit:       &rls.RateLimitResponse_RateLimit{RequestsPerUnit: 10_000, Unit: rls.RateLimitResponse_RateLimit_MONTH},
		LimitRemaining:     9999,
		DurationUntilReset: durationpb.New(24 * time.Hour),
	}},
}

type service struct {
	rls.UnimplementedRateLimitServiceServer
}

func (service) ShouldRateLimit(context.Context, *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
	return answer, nil
}

func main() {
	listen := flag.String("listen", "127.0.0.1:7397", "address to serve on")
	flag.Parse()
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	rls.RegisterRateLimitServiceServer(server, service{})
	log.Fatal(server.Serve(listener))
}
