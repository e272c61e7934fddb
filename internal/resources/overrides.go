package resources

import "errors"

// ErrOverridesFull is wrapped by cluster.ErrOverridesFull and is httpapi.ErrOverridesFull,
// so that restapi recognizes a node's error without importing cluster.
var ErrOverridesFull = errors.New("no room for another override")
