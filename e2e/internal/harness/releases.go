package harness

// The commits of releases 0.1 to 0.5. Only the last can run in one cluster with this version, and only
// the last two can read today's data directories.
const (
	FirstRelease  = "475bc80"
	SecondRelease = "069f779"
	ThirdRelease  = "0464bef"
	FourthRelease = "d468645"
	LastRelease   = "9a33d4e"
)
