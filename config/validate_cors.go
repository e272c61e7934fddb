package config

import "github.com/murmurate/murmurate/internal/web/weborigin"

// cors checks http.cors_origins.
func (v *validator) cors() {
	for i, origin := range v.HTTP.CORSOrigins {
		if _, err := weborigin.Parse(origin); err != nil {
			v.report(indexed("http.cors_origins", i), "%v", err)
		}
	}
}
