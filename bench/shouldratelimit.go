package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"
)

// grpcPrefix is the size of the compression flag and the length before a gRPC message.
const grpcPrefix = 5

// callHeaders have a timeout, as Envoy's do, but one that a saturated server can keep.
var callHeaders = []hpack.HeaderField{
	{Name: ":method", Value: "POST"},
	{Name: ":scheme", Value: "http"},
	{Name: ":path", Value: rls.RateLimitService_ShouldRateLimit_FullMethodName},
	{Name: ":authority", Value: "ratelimit"},
	{Name: "content-type", Value: "application/grpc"},
	{Name: "te", Value: "trailers"},
	{Name: "grpc-timeout", Value: "5S"},
}

// envoyCalls connects anew for each run.
func envoyCalls(_ *lab, s *system) (driver, error) {
	return func(length time.Duration) (tally, error) {
		calls, err := shouldRateLimit(s.other, time.Now().Add(length))
		return tally{admitted: calls}, err
	}, nil
}

// shouldRateLimit keeps calls in flight on one connection. It writes HTTP/2 frames itself,
// because grpc-go's client costs more than an empty server and would set the rate.
func shouldRateLimit(addr string, until time.Time) (calls int, err error) {
	conn, err := new(net.Dialer).DialContext(context.Background(), "tcp", addr)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }() // all answers are read
	if err := conn.SetDeadline(until.Add(patience)); err != nil {
		return 0, err
	}
	in := bufio.NewReaderSize(conn, 1<<16)
	out := bufio.NewWriterSize(conn, 1<<16)
	c := newEnvoyClient(in, out)

	// Errors of buffered writes are reported by Flush.
	_, _ = out.WriteString(http2.ClientPreface)
	_ = c.frames.WriteSettings()
	for {
		if in.Buffered() == 0 {
			for open := c.sent == 0 || time.Now().Before(until); open && c.sent-c.ended < connections; {
				if err := c.send(); err != nil {
					return 0, err
				}
			}
			if c.ended == c.sent {
				break
			}
			if err := out.Flush(); err != nil {
				return 0, err
			}
		}
		if err := c.receive(); err != nil {
			return 0, err
		}
	}
	if c.admitted != c.sent {
		return 0, fmt.Errorf("%d of %d calls ended with an error", c.sent-c.admitted, c.sent)
	}
	return c.admitted, nil
}

// envoyClient ignores the server's flow control: its calls in flight are far smaller than a window.
type envoyClient struct {
	frames  *http2.Framer
	encoder *hpack.Encoder
	headers bytes.Buffer
	request rls.RateLimitRequest
	message []byte

	sent, admitted, ended int
	// consumed is the part of the connection's window that the server has not been given back.
	consumed uint32
}

func newEnvoyClient(in *bufio.Reader, out *bufio.Writer) *envoyClient {
	c := &envoyClient{frames: http2.NewFramer(out, in), message: make([]byte, grpcPrefix)}
	c.encoder = hpack.NewEncoder(&c.headers)
	c.request.Domain = "bench"
	c.request.Descriptors = []*common.RateLimitDescriptor{{Entries: []*common.RateLimitDescriptor_Entry{{Key: "user"}}}}
	return c
}

func (c *envoyClient) send() (err error) {
	if c.sent < 2 { // later calls refer to the same entries of the header table as the second
		c.headers.Reset()
		for _, header := range callHeaders {
			_ = c.encoder.WriteField(header) // to memory
		}
	}
	c.request.Descriptors[0].Entries[0].Value = string(appendKey(nil, randomKey()))
	c.message, err = (proto.MarshalOptions{}).MarshalAppend(c.message[:grpcPrefix], &c.request)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(c.message[1:], uint32(len(c.message)-grpcPrefix))
	stream := uint32(2*c.sent + 1)
	c.sent++
	return errors.Join(
		c.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: c.headers.Bytes(), EndHeaders: true}),
		c.frames.WriteData(stream, true, c.message),
	)
}

// receive handles one frame.
func (c *envoyClient) receive() error {
	frame, err := c.frames.ReadFrame()
	switch f := frame.(type) {
	case *http2.DataFrame:
		return c.answer(f.Data())
	case *http2.HeadersFrame:
		if f.StreamEnded() {
			c.ended++
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return c.frames.WriteSettingsAck()
		}
	case *http2.PingFrame:
		return c.frames.WritePing(true, f.Data)
	case *http2.RSTStreamFrame, *http2.GoAwayFrame:
		return fmt.Errorf("the server sent %v", f)
	}
	return err
}

// answer counts a response, which is small enough to come in one frame.
func (c *envoyClient) answer(message []byte) error {
	var got rls.RateLimitResponse
	if err := proto.Unmarshal(message[min(grpcPrefix, len(message)):], &got); err != nil {
		return err
	}
	if got.GetOverallCode() != rls.RateLimitResponse_OK || len(got.GetStatuses()) != 1 || got.GetStatuses()[0].GetCurrentLimit() == nil {
		return fmt.Errorf("not admitted by a limit: %v", &got)
	}
	c.admitted++
	c.consumed += uint32(len(message))
	if c.consumed < 1<<14 {
		return nil
	}
	defer func() { c.consumed = 0 }()
	return c.frames.WriteWindowUpdate(0, c.consumed)
}
