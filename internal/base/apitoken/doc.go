// Package apitoken compares the tokens of http.check_tokens and http.auth_tokens in constant
// time, for every listener.
package apitoken
