//go:build extra

package failing

func init() { tagged = true }
