package resources

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// noLimit stands for a limit that is absent or cannot be read.
const noLimit = Memory(math.MaxInt64)

// host has the amounts of memory at which the kernel kills the process.
type host struct {
	container, machine Memory
}

// readHost reads the limits from Linux's /proc and cgroup files below root.
func readHost(root fs.FS) host {
	h := host{container: noLimit, machine: noLimit}
	if kB := numberAfter("MemTotal:", readText(root, "/proc/meminfo")); kB != noLimit {
		h.machine = kB << 10
	}

	mounts := readText(root, "/proc/self/mountinfo")
	for line := range strings.Lines(readText(root, "/proc/self/cgroup")) {
		// A line is ID:CONTROLLERS:PATH. Version 2 names no controllers.
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		switch {
		case controllers == "":
			for _, dir := range groupDirs(mounts, "cgroup2", group) {
				h.container = min(h.container, readNumber(root, dir+"/memory.max"))
			}
		case listsMemory(controllers):
			for _, dir := range groupDirs(mounts, "cgroup", group) {
				// This includes the ancestors that the container cannot see.
				inherited := numberAfter("hierarchical_memory_limit", readText(root, dir+"/memory.stat"))
				h.container = min(h.container, inherited, readNumber(root, dir+"/memory.limit_in_bytes"))
			}
		}
	}
	return h
}

// groupDirs returns the directories of a memory cgroup and of its visible ancestors, whose limits apply too.
func groupDirs(mountinfo, fileSystem, group string) (dirs []string) {
	for line := range strings.Lines(mountinfo) {
		// A line is "ID PARENT DEVICE ROOT MOUNTPOINT ... - TYPE SOURCE OPTIONS".
		before, after, _ := strings.Cut(line, " - ")
		mount := strings.Fields(before)
		kind := strings.Fields(after)
		if len(mount) < 5 || len(kind) < 2 || kind[0] != fileSystem {
			continue
		}
		if fileSystem == "cgroup" && !listsMemory(kind[len(kind)-1]) {
			continue
		}

		// A container can have its own group mounted, while its path is still that on the host.
		mountRoot := strings.TrimSuffix(mountEscapes.Replace(mount[3]), "/")
		below, visible := strings.CutPrefix(group+"/", mountRoot+"/")
		if !visible {
			continue
		}
		mountPoint := mountEscapes.Replace(mount[4])
		dirs = append(dirs, mountPoint)
		for dir := path.Clean("/" + below); dir != "/"; dir = path.Dir(dir) {
			dirs = append(dirs, mountPoint+dir)
		}
	}
	return dirs
}

// mountEscapes decodes a path in mountinfo.
var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func listsMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// readText returns the content of a file with an absolute name, or "" if it cannot be read.
func readText(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
	return string(text)
}

func readNumber(root fs.FS, name string) Memory { return numberAfter("", readText(root, name)) }

// numberAfter returns the limit that follows label in text.
func numberAfter(label, text string) Memory {
	_, rest, _ := strings.Cut(text, label)
	words := strings.Fields(rest)
	if len(words) == 0 {
		return noLimit
	}

	// For no limit, version 2 writes "max", and version 1 the largest multiple of the page size.
	n, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil || n <= 0 || n > math.MaxInt64/2 {
		return noLimit
	}
	return Memory(n)
}
