// Package auditload uses durable limits through the HTTP API as a billing application does, and has
// package audit judge the result. It runs on real or virtual time, against any release from 0.3 on.
package auditload
