package backup

import (
	"context"
	"encoding/json"
	"errors"
)

const (
	// ServiceName is the name under which a node registers [Service.Handle].
	ServiceName = "backup"
	// requestTimeout bounds a request to a peer.
	requestTimeout = 2 * writeTimeout
)

// Handle answers the request of a peer. It is a [peercall.Handler].
func (s *Service) Handle(_ context.Context, _ string, body []byte) ([]byte, error) {
	if !s.enter() {
		return nil, errors.New("it is starting or shutting down")
	}
	defer s.running.Done()
	q := new(request)
	if json.Unmarshal(body, q) != nil {
		return nil, errMalformed
	}
	return json.Marshal(s.serve(q))
}

// exchange sends a request to a peer and waits for the response.
func (s *Service) exchange(ctx context.Context, name string, q *request) (*response, error) {
	body, _ := json.Marshal(q) // strings and numbers cannot fail
	body, err := s.node.Calls.Call(ctx, name, ServiceName, body, requestTimeout)
	if err != nil {
		return nil, err
	}
	r := new(response)
	return r, json.Unmarshal(body, r)
}
