package murmurate

// ProcessNode lets TestMain close the node of Limit before it looks for leaked goroutines.
var ProcessNode = processNode
