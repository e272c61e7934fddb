package resources

import (
	"runtime/debug"
	"testing"
	"testing/fstest"
)

func TestReadHost(t *testing.T) {
	const (
		v2     = "30 20 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n"
		v1     = "31 20 0:27 / /cpu rw - cgroup cgroup rw,cpu\n32 20 0:28 / /mem rw - cgroup cgroup rw,memory\n"
		docker = `32 20 0:28 /docker/a\134b /mem ro - cgroup cgroup rw,blkio,memory`
		noneV1 = "9223372036854771712\n"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		groups, mounts string
		files          files
		want           Memory
	}{
		"v2 in a namespace": {"0::/\n", v2, files{"cg/memory.max": "4096\n"}, 4096},
		"v2 without limit":  {"0::/a\n", v2, files{"cg/a/memory.max": "max\n", "cg/b/memory.max": "4096"}, noLimit},
		"v2 lower parent":   {"0::/a/b\n", v2, files{"cg/a/memory.max": "4096", "cg/a/b/memory.max": "8192"}, 4096},
		"v2 colon":          {"0::/a:b\n", v2, files{"cg/a:b/memory.max": "4096"}, 4096},
		"hybrid":            {"4:memory:/a\n1:cpu:/b\n0::/\n", v1 + v2, files{"mem/a/memory.limit_in_bytes": "4096", "mem/b/memory.limit_in_bytes": "1"}, 4096},
		"v1 without limit":  {"4:memory:/\n", v1, files{"mem/memory.limit_in_bytes": noneV1}, noLimit},
		"v1 host's path":    {`4:blkio,memory:/docker/a\b`, docker, files{"mem/memory.limit_in_bytes": "4096"}, 4096},
		"v1 another group":  {`4:blkio,memory:/docker/a\bc`, docker, files{"mem/memory.limit_in_bytes": "4096"}, noLimit},
		"v1 hidden parent":  {"4:memory:/\n", v1, files{"mem/memory.limit_in_bytes": noneV1, "mem/memory.stat": "rss 1\nhierarchical_memory_limit 4096\n"}, 4096},
		"malformed":         {"x\n0::/\n", " - \n1 - cgroup2\n" + v2, files{"cg/memory.max": "-1"}, noLimit},
	} {
		root := fstest.MapFS{
			"proc/meminfo":        {Data: []byte("MemTotal:    1024 kB\nMemFree: 1 kB\n")},
			"proc/self/cgroup":    {Data: []byte(c.groups)},
			"proc/self/mountinfo": {Data: []byte(c.mounts)},
		}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := readHost(root); got != (host{container: c.want, machine: 1 << 20}) {
			t.Errorf("%s: got %+v, want a container of %d", name, got, c.want)
		}
	}
	if got := readHost(fstest.MapFS{}).embeddedMemory(defaultGCPercent); got != noLimit {
		t.Errorf("a system without /proc gives %d", got)
	}
}

func TestEmbeddedMaxKeys(t *testing.T) {
	for _, c := range []struct {
		host      host
		gcPercent int64
		want      int
	}{
		{host{container: 16 << 20, machine: 8 << 30}, 100, 8192},
		{host{container: 512 << 20, machine: 8 << 30}, 100, 174_762},
		{host{container: 512 << 20, machine: 8 << 30}, 300, 87_381},
		{host{container: 8 << 30, machine: 512 << 20}, 100, 174_762},
		{host{container: noLimit, machine: 1 << 30}, 100, 1_398_101},
		{host{container: noLimit, machine: 8 << 30}, 100, noLimit.DefaultMaxKeys(false)},
	} {
		if got := c.host.embeddedMemory(c.gcPercent).DefaultMaxKeys(false); got != c.want {
			t.Errorf("%+v with GOGC=%d: %d keys, want %d", c.host, c.gcPercent, got, c.want)
		}
	}
}

func TestNodeMemoryOnlyReadsRuntimeSettings(t *testing.T) {
	realHost := thisHost
	defer func() { thisHost = realHost }()
	thisHost = func() host { return host{container: 1 << 30, machine: noLimit} }
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer dedicated.Store(false)

	for _, c := range []struct {
		limit     Memory
		gcPercent int
		dedicated bool
		want      Memory
	}{
		{noLimit, 100, false, baseBytes + 128<<20},
		{noLimit, 300, false, baseBytes + 64<<20},
		{noLimit, -1, false, baseBytes + 128<<20},
		{900 << 20, 100, false, 900 << 20},
		{noLimit, 100, true, noLimit},
	} {
		debug.SetMemoryLimit(int64(c.limit))
		debug.SetGCPercent(c.gcPercent)
		dedicated.Store(c.dedicated)
		if got := NodeMemory(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
		if MemoryLimit() != c.limit || debug.SetGCPercent(100) != c.gcPercent {
			t.Errorf("%+v: a runtime setting has changed", c)
		}
	}
}
