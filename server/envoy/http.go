package envoy

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// maxErrorLength bounds the parser's message, which quotes the input.
const maxErrorLength = 120

var (
	crossOrigin = http.NewCrossOriginProtection()
	errRebound  = errors.New(httpsyntax.ReboundAdvice)
)

// ServeHealthcheck is the handler of /healthcheck. It needs no token.
func (s *Server) ServeHealthcheck(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if !s.healthy() {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	_, _ = io.WriteString(w, "OK")
}

// ServeJSON is the handler of /json. It checks the token and the origin itself.
func (s *Server) ServeJSON(w http.ResponseWriter, r *http.Request) {
	caller, ok := s.admitHTTP(w, r)
	if !ok {
		return
	}
	request, code, err := readJSON(w, r)
	if err != nil {
		s.reportUnreadable(r.RemoteAddr, "", fmt.Errorf("/json answered with status %d", code))
		http.Error(w, err.Error(), code)
		return
	}
	if err := checkDomain(caller, request.GetDomain()); err != nil {
		s.refuseHTTP(w, r, err)
		return
	}
	response, err := s.shouldRateLimit(r.Context(), request)
	if err != nil {
		http.Error(w, status.Convert(err).Message(), http.StatusBadRequest)
		return
	}
	body, err := protojson.Marshal(response)
	if err != nil {
		http.Error(w, "cannot encode the response: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if response.GetOverallCode() == rls.RateLimitResponse_OVER_LIMIT {
		w.WriteHeader(http.StatusTooManyRequests)
	}
	_, _ = w.Write(body)
}

// refuseHTTP answers with an error about the caller's token.
func (s *Server) refuseHTTP(w http.ResponseWriter, r *http.Request, err error) {
	s.logDenial(r.RemoteAddr, err)
	code := http.StatusForbidden
	if status.Code(err) == codes.Unauthenticated {
		code = http.StatusUnauthorized
		w.Header().Set("WWW-Authenticate", `Bearer realm="murmurate"`)
	}
	http.Error(w, status.Convert(err).Message(), code)
}

// admitHTTP returns the caller of r, if r may be decided. If not, it has answered.
func (s *Server) admitHTTP(w http.ResponseWriter, r *http.Request) (_ *access.Caller, ok bool) {
	tokens := s.settings.Load().Tokens
	caller := tokens.IdentifyRequest(r.Header)
	if err := refusal(caller, access.Check, access.HasToken(r.Header)); err != nil {
		budget.SkipBody(w, r)
		s.refuseHTTP(w, r, err)
		return nil, false
	}
	// Like upstream, this accepts any method. A browser cannot send a body with the methods that
	// this check exempts.
	if crossOrigin.Check(r) != nil {
		http.Error(w, "a web page of another origin may not call /json: call it from a server", http.StatusForbidden)
		return nil, false
	}
	if httpsyntax.Rebound(r) && caller == tokens.Anonymous() {
		s.logDenial(r.RemoteAddr, errRebound)
		http.Error(w, errRebound.Error(), http.StatusForbidden)
		return nil, false
	}
	return caller, true
}

const jsonAdvice = `POST a body such as {"domain":"d","descriptors":[{"entries":[{"key":"k","value":"v"}]}]}; ` +
	"the unit of a limit is SECOND, MINUTE, HOUR, DAY, MONTH or YEAR"

var errTooLarge = fmt.Errorf("the body is larger than %d bytes: send fewer or shorter descriptors", maxMessageBytes)

// readJSON returns the request in r, or the status code and the error to answer with.
func readJSON(w http.ResponseWriter, r *http.Request) (*rls.RateLimitRequest, int, error) {
	if r.ContentLength > maxMessageBytes {
		return nil, http.StatusRequestEntityTooLarge, errTooLarge
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessageBytes))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return nil, http.StatusRequestEntityTooLarge, errTooLarge
	} else if errors.Is(err, budget.ErrFull) {
		return nil, http.StatusServiceUnavailable, err
	} else if err != nil {
		return nil, http.StatusBadRequest, fmt.Errorf("cannot read the body: %w", err)
	}
	if err := checkJSONCounts(body); err != nil {
		return nil, http.StatusBadRequest, errors.New(status.Convert(err).Message())
	}
	request := new(rls.RateLimitRequest)
	if err := protojson.Unmarshal(body, request); err != nil {
		return nil, http.StatusBadRequest, fmt.Errorf("the body is not a RateLimitRequest in protobuf JSON: %+.*q; %s", maxErrorLength, err.Error(), jsonAdvice)
	}
	return request, 0, nil
}
