package jwtclaims

import (
	"crypto"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

const ana = `{"sub":"ana"}`

func TestEveryAlgorithmAndKeyFormat(t *testing.T) {
	t.Parallel()
	signers := map[string]any{
		"HS256": secret, "HS384": secret, "HS512": secret,
		"RS256": rsaKey, "RS384": rsaKey, "RS512": rsaKey, "PS256": rsaKey, "PS384": rsaKey, "PS512": rsaKey,
		"ES256": p256Key, "ES384": p384Key, "ES512": p521Key, "EdDSA": edKey, "Ed25519": edKey,
	}
	for _, algorithm := range algorithms {
		key := signers[algorithm]
		direct := testkit.Value(ParseSecret(secret))
		if signer, ok := key.(crypto.Signer); ok {
			direct = testkit.Value(ParsePEM(slices.Concat(pemOf(otherEdKey), pemOf(signer))))
		}
		for _, keys := range [][]Key{direct, testkit.Value(ParseJWKS([]byte(jwksOf(jwkOf(key, kid("k"))))))} {
			v := &tokenVerifier{Keys: keys}
			for _, header := range []string{"", kid("k")} {
				text := sign(algorithm, key, header, ana)
				token, err := v.Verify(text, 0)
				if err != nil {
					t.Fatalf("%s: %v", algorithm, err)
				}
				if sub, err := token.Claim("sub"); sub != "ana" || err != nil {
					t.Errorf("%s: sub is %q, %v", algorithm, sub, err)
				}
				changed := strings.Replace(text, encode(ana), encode(`{"sub":"bob"}`), 1)
				if _, err := v.Verify(changed, 0); !errors.Is(err, errSignature) {
					t.Errorf("%s with a changed payload: %v", algorithm, err)
				}
			}
		}
	}
}

func TestInvalidTokens(t *testing.T) {
	t.Parallel()
	keys := jwksOf(jwkOf(rsaKey, kid("r")+`,"alg":"RS256"`), jwkOf(edKey, kid("e")))
	v := &tokenVerifier{Keys: testkit.Value(ParseJWKS([]byte(keys))), Issuer: "login", Audience: []string{"api", "web"}}
	const good = `{"iss":"login","aud":["other","web"]}`
	ed := func(payload string) string { return sign("EdDSA", edKey, "", payload) }
	for _, tt := range []struct {
		why, token string
		want       error
	}{
		{"valid", ed(good), nil},
		{"one audience", ed(`{"iss":"login","aud":"api"}`), nil},
		{"a far expiry", ed(`{"iss":"login","aud":"api","exp":1e300}`), nil},
		{"opaque", "sk_live_123", errMalformed},
		{"encrypted", "a.b.c.d.e", errMalformed},
		{"no JSON", encode("x") + ".e30.", errMalformed},
		{"a list as payload", ed(`[]`), errMalformed},
		{"too large", ed(`{"x":"` + strings.Repeat("x", MaxTokenBytes) + `"}`), errTooLarge},
		{"none", encode(`{"alg":"none"}`) + "." + encode(good) + ".", errAlgorithm},
		{"None", encode(`{"alg":"None"}`) + "." + encode(good) + ".", errAlgorithm},
		{"no algorithm", encode(`null`) + "." + encode(good) + ".", errAlgorithm},
		{"the public key as HMAC secret", sign("HS256", pemOf(rsaKey), kid("r"), good), errAlgorithm},
		{"another algorithm than the key's", sign("PS256", rsaKey, kid("r"), good), errAlgorithm},
		{"no signature", encode(`{"alg":"EdDSA"}`) + "." + encode(good) + ".", errSignature},
		{"its own key in the header", sign("EdDSA", otherEdKey, `,"jwk":`+jwkOf(otherEdKey, ""), good), errSignature},
		{"an unknown key", sign("EdDSA", otherEdKey, kid("new"), good), errUnknownKey},
		{"crit", sign("EdDSA", edKey, `,"crit":["x"],"x":1`, good), errCritical},
		{"wrong issuer", ed(`{"iss":"Login","aud":"api"}`), errIssuer},
		{"issuer in another letter case", ed(`{"ISS":"login","aud":"api"}`), errIssuer},
		{"wrong audience", ed(`{"iss":"login","aud":"other"}`), errAudience},
		{"no audience", ed(`{"iss":"login"}`), errAudience},
		{"expiry 0", ed(`{"iss":"login","aud":"api","exp":0}`), errExpired},
		{"expiry as text", ed(`{"iss":"login","aud":"api","exp":"never"}`), errDates},
		{"a far start", ed(`{"iss":"login","aud":"api","nbf":1e300}`), errEarly},
	} {
		for range 2 { // the second time may come from the cache
			if _, err := v.Verify(tt.token, 0); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", tt.why, err, tt.want)
			}
		}
	}
}

func TestUnverifiedSkipsOnlyTheSignature(t *testing.T) {
	t.Parallel()
	v := &tokenVerifier{Unverified: true, Issuer: "login"}
	for token, want := range map[string]error{
		sign("HS256", secret, "", `{"iss":"login"}`):                     nil,
		sign("HS256", secret, "", `{"iss":"login"}`) + "=":               nil,
		sign("HS256", secret, "", `{"iss":"other"}`):                     errIssuer,
		sign("HS256", secret, "", `{"iss":"login","exp":1}`):             errExpired,
		encode(`{"alg":"none"}`) + "." + encode(`{"iss":"login"}`) + ".": errAlgorithm,
		"garbage": errMalformed,
	} {
		if _, err := v.Verify(token, 0); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", token, err, want)
		}
	}
}

func TestDatesOfACachedToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := withSecret()
		start := time.Now()
		v.Leeway = 30 * time.Second
		token := sign("HS256", secret, "", fmt.Sprintf(`{"nbf":%d,"exp":%d.5}`, start.Unix()+100, start.Unix()+200))
		for _, step := range []struct {
			second int
			want   error
		}{{0, errEarly}, {69, errEarly}, {70, nil}, {230, nil}, {231, errExpired}} {
			time.Sleep(time.Until(start.Add(time.Duration(step.second) * time.Second)))
			if _, err := v.Verify(token, 0); !errors.Is(err, step.want) {
				t.Errorf("after %d s: got %v, want %v", step.second, err, step.want)
			}
		}
	})
}

func TestCacheIsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	t.Parallel()
	var c cache
	sum := func(i int) (s [sha256.Size]byte) {
		binary.BigEndian.PutUint64(s[:], uint64(i))
		return s
	}
	e := new(entry)
	for i := range 3 * generationSize {
		c.put(sum(i), e)
		if c.get(sum(0)) == nil {
			t.Fatalf("the token in use was dropped after %d others", i)
		}
	}
	if size := c.entries.Len(); size > 2*generationSize || c.get(sum(1)) != nil {
		t.Errorf("%d entries", size)
	}
}

func FuzzVerify(f *testing.F) {
	f.Add(`{"alg":"HS256"}`, `{"sub":"a\ud800\n","a":{"b":1}}`, "sub")
	f.Add(`{"alg":"none"}`, `null`, "a.b")
	f.Fuzz(func(t *testing.T, header, payload, name string) {
		text := encode(header) + "." + encode(payload) + ".c2ln"
		if _, err := withSecret().Verify(text, 0); err == nil {
			t.Fatal("a token with a made-up signature was accepted")
		}
		if token, err := (&tokenVerifier{Unverified: true}).Verify(text, 0); err == nil {
			first, _ := token.Claim(name)
			if again, _ := token.Claim(name); again != first {
				t.Fatalf("%q, then %q", first, again)
			}
		}
	})
}

// BenchmarkVerify reads one claim of a token of about 800 bytes.
func BenchmarkVerify(b *testing.B) {
	payload := `{"sub":"ana","scope":"` + strings.Repeat("read ", 60) + `"}`
	for _, tt := range []struct {
		name, algorithm string
		key             crypto.Signer
		cached          bool
	}{{"cached", "RS256", rsaKey, true}, {"first/RS256", "RS256", rsaKey, false}, {"first/ES256", "ES256", p256Key, false}} {
		b.Run(tt.name, func(b *testing.B) {
			v := &tokenVerifier{Keys: testkit.Value(ParsePEM(pemOf(tt.key)))}
			text := sign(tt.algorithm, tt.key, "", payload)
			sum := sha256.Sum256([]byte(text))
			b.ReportAllocs()
			for b.Loop() {
				if !tt.cached {
					v.cache.entries.Delete(sum)
				}
				if testkit.Value(testkit.Value(v.Verify(text, 0)).Claim("sub")) != "ana" {
					b.Fatal("wrong claim")
				}
			}
		})
	}
}
