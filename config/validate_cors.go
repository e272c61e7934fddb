package config

import "github.com/murmurate/murmurate/internal/httpsyntax"

// cors checks http.cors_origins.
func (v *validator) cors() {
	for i, origin := range v.HTTP.CORSOrigins {
		if _, err := httpsyntax.ParseOrigin(origin); err != nil {
			v.report(indexed("http.cors_origins", i), "%v", err)
		}
	}
}
