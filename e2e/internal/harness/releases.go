package harness

// The commits of releases 0.1 to 0.6. Only the last can run in one cluster with this version, and only
// 0.4 and later can read today's data directories.
const (
	FirstRelease  = "475bc80"
	SecondRelease = "069f779"
	ThirdRelease  = "0464bef"
	FourthRelease = "d468645"
	FifthRelease  = "9a33d4e"
	LastRelease   = "5a26f48a"
)
