package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// requestRoute is a route whose body is decoded into a policy.Request.
type requestRoute struct {
	schema string   // in openapi.json
	files  string   // that decode the body
	names  []string // that the body may have
	// renamed has the fields whose JSON names do not follow from their Go names. An empty name means none.
	renamed    map[string]string
	decode     func(body map[string]any) (policy.Request, error)
	exceptions map[string]string
}

// The reasons that several routes have for leaving out a field.
const (
	setByTheNode   = "the node sets it for every remote caller"
	ofTheToken     = "the node takes it from the caller's token"
	ofTheGoClient  = "only Go middleware finds a key by itself, and it calls the node through package wire"
	onlyForReading = "a caller must not choose its tier; /v1/peek takes one"
	onlyForLeases  = "only /v1/acquire lets the caller choose how long a lease lasts"
	ofThePolicy    = "over JSON, the policy decides it"
	ofTheHeader    = "a header sets it for all calls of a request"
	oneInlineLimit = "the body has at most one inline limit"
)

func requestRoutes() []requestRoute {
	return []requestRoute{
		{
			schema: "Check", // also that of an item of a batch
			files:  "checkNames and readCheckField of httpapi/decode.go",
			names:  checkNames,
			decode: func(body map[string]any) (policy.Request, error) {
				c, err := decodeCheck(marshal(body))
				return c.Request, err
			},
			exceptions: map[string]string{
				"Isolated":      setByTheNode,
				"Scope":         ofTheToken,
				"CachesDenials": ofTheHeader,
				"DefaultKey":    ofTheGoClient,
				"FormerKey":     ofTheGoClient,
				"Tier":          onlyForReading,
				"TTL":           onlyForLeases,
				"OnUnreachable": ofThePolicy,
				"OnCut":         ofThePolicy,
				"MoreLimits":    oneInlineLimit,
			},
		},
		{
			schema: "Acquisition",
			files:  "acquireNames of httpapi/lease.go, and readCheckField of decode.go",
			names:  acquireNames,
			decode: func(body map[string]any) (policy.Request, error) {
				c, err := decodeAcquire(marshal(body))
				return c.Request, err
			},
			exceptions: map[string]string{
				"Isolated":      setByTheNode,
				"Scope":         ofTheToken,
				"CachesDenials": ofTheHeader,
				"DefaultKey":    ofTheGoClient,
				"FormerKey":     ofTheGoClient,
				"Tier":          onlyForReading,
				"OnUnreachable": ofThePolicy,
				"OnCut":         ofThePolicy,
				"MoreLimits":    oneInlineLimit,
				"CachedDenials": "the denial of an acquisition is never cached",
				"Peek":          "an acquisition takes a slot; /v1/check peeks",
			},
		},
		{
			schema:  "Admit",
			files:   "admitNames and readAdmitField of httpapi/admitbody.go",
			names:   admitNames,
			renamed: map[string]string{"DefaultKey": "key", "Key": ""},
			decode: func(body map[string]any) (policy.Request, error) {
				body["request"] = map[string]string{"method": "GET"}
				c, err := decodeAdmit(marshal(body))
				if err != nil {
					return policy.Request{}, err
				}
				return c.Request, nil
			},
			exceptions: map[string]string{
				"Isolated":      setByTheNode,
				"Scope":         ofTheToken,
				"CachesDenials": ofTheHeader,
				"Tier":          onlyForReading,
				"TTL":           onlyForLeases,
				"OnCut":         ofThePolicy,
				"Key":           "the body's key is the DefaultKey, so that a policy's own key comes first",
				"FormerKey":     "the keys of this route have had only one spelling",
				"Limit":         "the node makes it from rate and name",
				"MoreLimits":    "the node makes it from rate and name",
				"Peek":          "middleware asks only about requests that it is about to serve",
			},
		},
	}
}

func TestEveryFieldOfARequestIsDecoded(t *testing.T) {
	t.Parallel()
	for _, route := range requestRoutes() {
		t.Run(route.schema, func(t *testing.T) {
			fieldtest.Encoding[policy.Request]{
				Files:      route.files,
				Samples:    sampleRequests(),
				Carry:      route.carry,
				Exceptions: route.exceptions,
			}.Check(t)
		})
	}
}

func TestEveryFieldOfARequestIsDescribed(t *testing.T) {
	t.Parallel()
	schemas := describedSchemas(t).Components.Schemas
	for _, route := range requestRoutes() {
		t.Run(route.schema, func(t *testing.T) {
			fieldtest.Encoding[policy.Request]{
				Files:   "the schema " + route.schema + " of httpapi/openapi.json",
				Samples: sampleRequests(),
				Carry: func(r policy.Request) (policy.Request, error) {
					for field := range reflect.TypeOf(r).Fields() {
						if schemas[route.schema].Value.Properties[route.jsonName(field)] == nil {
							fieldtest.Clear(&r, field.Name)
						}
					}
					return r, nil
				},
				Exceptions: route.exceptions,
			}.Check(t)
		})
	}
}

// The npm package generates its types from openapi.json.
func TestEveryFieldOfACheckIsInTheManualAndThePythonTypes(t *testing.T) {
	t.Parallel()
	for file, format := range map[string]string{
		"docs/reference/http.md":                  "`%s`",
		"contrib/python/src/murmurate/_fields.py": "\n    %s: ",
	} {
		text, err := os.ReadFile("../" + file)
		testkit.Must(t, err)
		for _, name := range checkNames {
			if name == "cached_denials" && strings.HasSuffix(file, ".py") {
				continue // the client sets it, and users must not
			}
			if !strings.Contains(string(text), fmt.Sprintf(format, name)) {
				t.Errorf("%s lacks the field %s of a check", file, name)
			}
		}
	}
}

// TestOpenAPIListsKnownValues compares limitNames with openapi.json.
func TestEveryFieldOfALimitIsDecoded(t *testing.T) {
	t.Parallel()
	const refused = "an inline limit must not have it"
	fieldtest.Encoding[limiter.Limit]{
		Files:   "limitNames and readSpecField of httpapi/decodelimit.go",
		Samples: fieldtest.Limits(),
		Carry: func(sent limiter.Limit) (limiter.Limit, error) {
			var limit map[string]any
			testkit.Must(t, json.Unmarshal(marshal(policy.SpecOf(&sent)), &limit))
			maps.DeleteFunc(limit, func(name string, _ any) bool { return !slices.Contains(inlineLimitNames, name) })
			body := map[string]any{"limit": limit}

			c, err := decodeCheck(marshal(body))
			if err != nil && strings.Contains(err.Error(), "spill_to") { // limitNames has it for overrides
				delete(limit, "spill_to")
				c, err = decodeCheck(marshal(body))
			}
			if err != nil {
				return limiter.Limit{}, err
			}
			return *c.Limit, nil
		},
		Exceptions: map[string]string{"Counter": refused, "SpillTo": refused},
	}.Check(t)
}

// sampleRequests divides the fields that exclude each other between two requests.
func sampleRequests() []policy.Request {
	matched := fieldtest.Filled[policy.Request]()
	inline := matched
	matched.Attributes = &checkAttributes{custom: map[string]string{"plan": "pro"}}
	fieldtest.Clear(&matched, "Limit", "Cost", "Receipt")
	fieldtest.Clear(&inline, "Attributes", "Costs", "Peek")
	return []policy.Request{matched, inline}
}

// carry writes the fields of sent that the route knows as a body, and decodes that.
func (route *requestRoute) carry(sent policy.Request) (policy.Request, error) {
	body := make(map[string]any)
	for field, value := range reflect.ValueOf(sent).Fields() {
		if name := route.jsonName(field); slices.Contains(route.names, name) && !value.IsZero() {
			body[name] = jsonValue(value.Interface())
		}
	}
	got, err := route.decode(body)
	if got.Attributes != nil && got.Attributes.Attr("plan") == "pro" {
		got.Attributes = sent.Attributes // each route has its own type for them
	}
	return got, err
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)

// jsonName returns the name that a field of a request has, or would have, in the route's body.
func (route *requestRoute) jsonName(field reflect.StructField) string {
	if name, ok := route.renamed[field.Name]; ok {
		return name
	}
	name := strings.ToLower(wordBoundary.ReplaceAllString(field.Name, "${1}_${2}"))
	if field.Type == reflect.TypeFor[time.Duration]() {
		name += "_ms"
	}
	return name
}

// jsonValue returns the value of a request's field as the API takes it.
func jsonValue(value any) any {
	switch value := value.(type) {
	case *checkAttributes:
		return value.custom
	case *limiter.Limit:
		return policy.SpecOf(value)
	case *policy.CachedDenials:
		return map[string]any{"count": value.Count, "denied_by": value.DeniedBy}
	case time.Duration:
		return value.Milliseconds()
	case fmt.Stringer:
		return value.String()
	}
	return value
}

func marshal(value any) []byte {
	data, _ := json.Marshal(value) // a decoder refuses the empty result of a failure
	return data
}
