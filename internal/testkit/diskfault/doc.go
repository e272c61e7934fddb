// Package diskfault lets a test fail or delay the system calls with which its own
// process changes files. It uses seccomp user notification (seccomp_unotify(2)),
// so it also sees the calls of libraries, and the code under test
// needs no hooks. It needs Linux 5.19 on amd64 or arm64, and no privileges.
package diskfault
