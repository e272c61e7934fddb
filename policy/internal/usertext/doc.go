// Package usertext validates, compares and quotes the text that users write in policies and
// send in requests.
package usertext
