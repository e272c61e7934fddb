package harness

// LastRelease is the commit of release 0.7. No earlier release can run in one cluster with this version.
const LastRelease = "84f01db3"
