package config

import (
	"maps"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/jwtclaims"
)

const maxLeeway = time.Hour

const issuersPath = "http.jwt.issuers"

// JWTIssuer is one of several issuers of tokens. Its keys verify only the tokens that name it.
type JWTIssuer struct {
	// Issuer must equal the iss claim of the issuer's tokens.
	Issuer string `yaml:"issuer"`
	// Secret, PublicKey, JWKSFile and JWKSURL are as in [JWT].
	Secret    string `yaml:"secret,omitempty" secret:"true"`
	PublicKey string `yaml:"public_key,omitempty"`
	JWKSFile  string `yaml:"jwks_file,omitempty"`
	JWKSURL   string `yaml:"jwks_url,omitempty"`
	// Audience, if not empty, replaces that of [JWT].
	Audience []string `yaml:"audience,omitempty"`
	// SharedSubjects makes jwt:sub the token's sub alone, instead of ISSUER#SUB.
	SharedSubjects bool `yaml:"shared_subjects,omitempty"`
}

// Enabled reports whether j says how to read tokens.
func (j *JWT) Enabled() bool { return j.main().hasKeys() || j.Unverified || len(j.Issuers) > 0 }

// main returns the issuer that j's own settings describe.
func (j *JWT) main() *JWTIssuer {
	return &JWTIssuer{Issuer: j.Issuer, Secret: j.Secret, PublicKey: j.PublicKey, JWKSFile: j.JWKSFile, JWKSURL: j.JWKSURL, Audience: j.Audience}
}

func (i *JWTIssuer) hasKeys() bool {
	return i.Secret != "" || i.PublicKey != "" || i.JWKSFile != "" || i.JWKSURL != ""
}

// takeIssuers lets a []JWTIssuer in flags replace the file's issuers, and a []Token its named tokens.
// It returns the other flags.
func (d *document) takeIssuers(flags map[string]any) map[string]any {
	if tokens, ok := flags[tokensPath].([]Token); ok {
		d.config.HTTP.Tokens = withoutFileContents(tokens)
		flags = maps.Clone(flags)
		delete(flags, tokensPath)
	}
	if issuers, ok := flags[issuersPath].([]JWTIssuer); ok {
		d.config.HTTP.JWT.Issuers = issuers
		d.issuersFromFlag = true
		flags = maps.Clone(flags)
		delete(flags, issuersPath)
	}
	return flags
}

// JWTFiles holds the content of http.jwt.public_key and http.jwt.jwks_file.
type JWTFiles struct {
	PublicKey, JWKS []byte
	// Issuers holds the same for each of http.jwt.issuers.
	Issuers []JWTFiles
}

// JWTFiles returns the key files as [Load] read and validated them. A Config that
// is not from Load has none.
func (c *Config) JWTFiles() JWTFiles { return c.jwtFiles }

const needsJWTKeys = "set http.jwt.jwks_url, jwks_file, public_key or secret, " +
	"or http.jwt.unverified: true if a gateway has already verified the tokens"

// jwt validates http.jwt and reads its files. It does not fetch the URL.
func (v *validator) jwt() {
	j := &v.HTTP.JWT
	v.jwtFiles = v.jwtIssuer("http.jwt", j.main())
	v.jwtIssuers()
	switch hasKeys := j.main().hasKeys(); {
	case j.Unverified && hasKeys:
		v.report("http.jwt.unverified", "cannot be combined with keys: remove one or the other")
	case len(j.Issuers) > 0 && hasKeys && j.Issuer == "":
		v.report("http.jwt.issuer", "is required beside issuers: name the issuer that the keys in http.jwt belong to")
	case len(j.Issuers) > 0 && !hasKeys && j.Issuer != "" && !j.Unverified && v.jwtSound():
		v.report("http.jwt.issuer", "has no keys: set http.jwt.jwks_url, jwks_file, public_key or secret, or remove it")
	case !j.Enabled() && (j.Issuer != "" || len(j.Audience) > 0 || j.Header != "" || j.Cookie != "") && v.jwtSound():
		v.report("http.jwt", "has no keys: %s", needsJWTKeys)
	}
	if j.Leeway < 0 || j.Leeway > maxLeeway {
		v.report("http.jwt.leeway", "must be 0s to 1h, got %v", j.Leeway)
	}
	if j.Header != "" && !httpName.MatchString(j.Header) {
		v.report("http.jwt.header", "must be the name of a header, such as X-Access-Token")
	}
	switch {
	case j.Cookie != "" && !httpName.MatchString(j.Cookie):
		v.report("http.jwt.cookie", "must be the name of a cookie, such as session")
	case j.Cookie != "" && j.Header != "":
		v.report("http.jwt.cookie", "cannot be combined with http.jwt.header: remove one of them")
	}
}

// jwtSound reports whether the settings that enable http.jwt could be read.
func (v *validator) jwtSound() bool {
	return v.sound("http.jwt.?", "http.jwt.secret", "http.jwt.public_key", "http.jwt.jwks_file", "http.jwt.jwks_url", "http.jwt.unverified", issuersPath)
}

// jwtIssuers validates http.jwt.issuers and reads their files.
func (v *validator) jwtIssuers() {
	j := &v.HTTP.JWT
	seen := map[string]bool{j.Issuer: true}
	for i := range j.Issuers {
		issuer := &j.Issuers[i]
		path := indexed(issuersPath, i)
		v.jwtFiles.Issuers = append(v.jwtFiles.Issuers, v.jwtIssuer(path, issuer))
		switch err := jwtclaims.CheckIssuer(issuer.Issuer); {
		case err != nil:
			v.report(path+".issuer", "%v", err)
		case seen[issuer.Issuer]:
			v.report(path+".issuer", "is listed twice: give each issuer all its keys in one place")
		}
		seen[issuer.Issuer] = true
		switch {
		case j.Unverified && issuer.hasKeys():
			v.report(path, "has keys, which cannot be combined with http.jwt.unverified: remove one or the other")
		case !j.Unverified && !issuer.hasKeys() && !v.doc.above[path]:
			v.report(path, "has no keys: set its jwks_url, jwks_file, public_key or secret")
		}
	}
}

// jwtIssuer validates the keys and audiences of the group at path, and returns its files.
func (v *validator) jwtIssuer(path string, issuer *JWTIssuer) JWTFiles {
	if issuer.Secret != "" && v.secret(path+".secret", issuer.Secret) {
		if _, err := jwtclaims.ParseSecret([]byte(issuer.Secret)); err != nil {
			v.report(path+".secret", "%v", err)
		}
	}
	files := JWTFiles{
		PublicKey: v.keyFile(path+".public_key", issuer.PublicKey, jwtclaims.ParsePEM),
		JWKS:      v.keyFile(path+".jwks_file", issuer.JWKSFile, jwtclaims.ParseJWKS),
	}
	if err := jwtclaims.CheckURL(issuer.JWKSURL); issuer.JWKSURL != "" && err != nil {
		v.report(path+".jwks_url", "%v", err)
	}
	for i, audience := range issuer.Audience {
		if audience == "" {
			v.report(indexed(path+".audience", i), "must not be empty")
		}
	}
	return files
}

// keyFile reads the file that the setting at path names, and reports keys that cannot be used.
func (v *validator) keyFile(path, file string, parse func([]byte) ([]jwtclaims.Key, error)) []byte {
	switch {
	case strings.Contains(file, "-----BEGIN"), strings.HasPrefix(file, "{"): // may be secret, so it is not quoted
		v.report(path, "must be the path of a file, not its content")
		return nil
	case strings.Contains(file, "://"):
		v.report(path, "must be the path of a file; the URL of a key set goes in %s.jwks_url", parent(path))
		return nil
	}
	data := v.read(path, file)
	if data == nil {
		return nil
	}
	if _, err := parse(data); err != nil {
		v.report(path, "the file %s %v", file, err)
	}
	return data
}
