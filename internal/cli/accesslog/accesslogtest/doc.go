// Package accesslogtest writes records as access logs, in every format and wrapper that
// package accesslog reads. It is for tests and benchmarks.
//
//	for _, format := range accesslogtest.Formats {
//		log := accesslogtest.Log(format, records, accesslogtest.Gzip)
//		...
//	}
package accesslogtest
