package envoy

import (
	"strings"
	"testing"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protojson"
)

// Envoy copies header values into descriptors, so they can hold any bytes.
func TestTextFromARequestIsValidUTF8(t *testing.T) {
	wire := &common.RateLimitDescriptor{Entries: []*common.RateLimitDescriptor_Entry{{Key: "k\xc3", Value: "é\xff"}}}
	c := call{
		settings:    &settings{Settings: Settings{DynamicMetadata: true}},
		request:     &rls.RateLimitRequest{Domain: "d\xfe", Descriptors: []*common.RateLimitDescriptor{wire}},
		descriptors: []descriptor{{rule: noRule}},
	}
	const want = "k\uFFFD=é\uFFFD"
	if body, err := protojson.Marshal(c.response(false)); err != nil || !strings.Contains(string(body), want) {
		t.Errorf("the response is %s, %v", body, err)
	}
	if got := c.keyText(wire); got != want {
		t.Errorf("the top keys get %q", got)
	}
}
