package deploy

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// kubelet runs a chart's pods as processes. Each has a network namespace, an
// unprivileged user and a root directory with nothing but the program and its volumes.
type kubelet struct {
	t       *testing.T
	bridge  *harness.Bridge
	network string // a format for the addresses on the bridge
	objects kubeObjects
	roots   string // holds each pod's root directory, so a pod that keeps its name keeps its claims
	hosts   int    // how many are used up; no address is used twice
	https   *http.Client

	mu        sync.Mutex
	published []netip.Addr // by the headless Service
}

const (
	podsIPv4 = "10.77.0.%d"
	podsIPv6 = "fd77::%d"
	// gatewayHost numbers the bridge's own address, which serves DNS and sends the test's requests.
	gatewayHost = 254
)

// newKubelet prepares for as many pod starts as there are hosts.
func newKubelet(t *testing.T, objects kubeObjects, network string, hosts int) *kubelet {
	t.Helper()
	k := &kubelet{t: t, bridge: harness.NewBridge(t, hosts), network: network, objects: objects, roots: t.TempDir()}
	k.https = &http.Client{Timeout: harness.Patience, Transport: &http.Transport{
		DialContext: harness.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // as probes do
	}}
	t.Cleanup(harness.Client.CloseIdleConnections) // the next test has the same addresses
	k.assign(k.bridge.Hub, "bridge", gatewayHost)
	conn, err := harness.OpenInside(k.bridge.Hub, func() (net.PacketConn, error) {
		return net.ListenPacket("udp", netip.AddrPortFrom(k.address(gatewayHost), 53).String())
	})
	testkit.Must(k.t, err)
	t.Cleanup(func() { conn.Close() })
	for _, service := range objects {
		if service.at("spec", "clusterIP").String() == "None" && service.at("spec", "publishNotReadyAddresses").v == true {
			go k.serveDNS(conn, fmt.Sprintf("%v.%v.svc.cluster.local.", service.at("metadata", "name"), service.at("metadata", "namespace")))
			return k
		}
	}
	t.Fatal("no headless Service publishes pods that are not ready")
	return nil
}

func (k *kubelet) address(host int) netip.Addr {
	return netip.MustParseAddr(fmt.Sprintf(k.network, host))
}

// assign gives an interface the host's address and no other.
func (k *kubelet) assign(namespace, device string, host int) {
	k.t.Helper()
	address := k.address(host).String() + "/24"
	if k.address(host).Is6() {
		address = k.address(host).String() + "/64 nodad"
	}
	harness.Run(k.t, fmt.Sprintf("address flush dev %[1]s scope global\naddress add %s dev %[1]s\n", device, address), "ip", "-n", namespace, "-batch", "-")
}

// serveDNS answers for one name, which does not exist while it has no addresses.
func (k *kubelet) serveDNS(conn net.PacketConn, name string) {
	buffer := make([]byte, 1500)
	for {
		size, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:size]) != nil || len(query.Questions) != 1 {
			continue
		}
		question := query.Questions[0]
		reply := dnsmessage.Message{
			Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RCode: dnsmessage.RCodeNameError},
			Questions: query.Questions,
		}
		k.mu.Lock()
		addresses := k.published
		k.mu.Unlock()
		if question.Name.String() != name {
			addresses = nil
		}
		for _, address := range addresses {
			reply.RCode = dnsmessage.RCodeSuccess
			record := dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET}}
			switch {
			case question.Type == dnsmessage.TypeA && address.Is4():
				record.Body = &dnsmessage.AResource{A: address.As4()}
			case question.Type == dnsmessage.TypeAAAA && address.Is6():
				record.Body = &dnsmessage.AAAAResource{AAAA: address.As16()}
			default:
				continue
			}
			reply.Answers = append(reply.Answers, record)
		}
		if packet, err := reply.Pack(); err == nil {
			conn.WriteTo(packet, from)
		}
	}
}

// publish sets the pods that DNS returns.
func (k *kubelet) publish(pods ...*kubePod) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.published = nil
	for _, p := range pods {
		k.published = append(k.published, p.address)
	}
}

// kubePod is a running pod.
type kubePod struct {
	*harness.Node
	kubelet   *kubelet
	address   netip.Addr
	spec      kubeValue
	container kubeValue
	enter     []string                   // a command line that runs a program in the container
	volumes   map[string]*harness.Volume // ConfigMaps and Secrets, by the volume's name
}

// start runs a pod of the workload at a new address, and does not wait for it.
func (k *kubelet) start(name string) *kubePod {
	t := k.t
	t.Helper()
	k.hosts++
	namespace := k.bridge.Space(fmt.Sprintf("n%d", k.hosts))
	k.assign(namespace, "eth0", k.hosts)
	object := firstPod(k.objects.workload())
	p := &kubePod{kubelet: k, address: k.address(k.hosts), spec: object.at("spec"), container: object.at("spec", "containers", "0")}
	object.at("metadata").fields()["name"] = name
	object.at("metadata", "labels").fields()["topology.kubernetes.io/zone"] = fmt.Sprintf("zone-%d", k.hosts%3)
	object.fields()["status"] = map[string]any{"podIP": p.address.String()}

	root := filepath.Join(k.roots, name)
	k.unpackImage(root)
	testkit.Must(k.t, os.WriteFile(filepath.Join(root, "etc/resolv.conf"), fmt.Appendf(nil,
		"nameserver %v\nsearch %v.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n",
		k.address(gatewayHost), object.at("metadata", "namespace")), 0o644))
	p.mountVolumes(root)

	p.enter = []string{harness.Find(t, "ip"), "netns", "exec", namespace, harness.Find(t, "env"), "-i", "GODEBUG=netdns=go"} // as without cgo
	for _, variable := range p.container.at("env").list() {
		p.enter = append(p.enter, variable.at("name").String()+"="+podVariable(object, variable))
	}
	user := p.spec.at("securityContext")
	p.enter = append(p.enter, harness.Find(t, "chroot"), fmt.Sprintf("--userspec=%v:%v", user.at("runAsUser"), user.at("runAsGroup")),
		"--groups="+user.at("fsGroup").String(), root)
	line := slices.Clone(p.enter)
	for _, word := range slices.Concat(p.container.at("command").list(), p.container.at("args").list()) {
		line = append(line, word.String())
	}

	p.Node = &harness.Node{T: t, Name: name, HTTP: p.endpoint("http"), Cmd: exec.Command(line[0], line[1:]...), Done: make(chan struct{})}
	harness.Dialers.Store(p.HTTP, harness.DialInside(k.bridge.Hub))
	p.Cmd.Stdout = p.Node
	p.Cmd.Stderr = p.Node
	testkit.Must(k.t, p.Cmd.Start())
	go func() { p.Cmd.Wait(); close(p.Done) }()
	t.Cleanup(func() {
		p.Cmd.Process.Kill()
		<-p.Done
		if t.Failed() {
			t.Logf("%s at %s said:\n%s", name, p.address, p.Output())
		}
	})
	return p
}

// unpackImage puts the program in root, with the libraries that a build with cgo needs.
func (k *kubelet) unpackImage(root string) {
	k.t.Helper()
	testkit.Must(k.t, os.MkdirAll(filepath.Join(root, "etc"), 0o755))
	harness.Run(k.t, "", "install", harness.Program(k.t), filepath.Join(root, "murmurate"))
	libraries, _ := exec.Command(harness.Find(k.t, "ldd"), harness.Program(k.t)).Output() // fails for a static program
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
		harness.Run(k.t, "", "install", "-D", library, filepath.Join(root, library))
	}
}

func (p *kubePod) mountVolumes(root string) {
	k := p.kubelet
	k.t.Helper()
	p.volumes = map[string]*harness.Volume{}
	for _, mount := range p.container.at("volumeMounts").list() {
		name := mount.at("name").String()
		dir := filepath.Join(root, mount.at("mountPath").String())
		if mount.at("subPath").v != nil {
			k.t.Fatalf("Kubernetes does not update the volume %s, because it is mounted with subPath", name)
		}
		if p.spec.at("volumes").named(name).at("persistentVolumeClaim").v != nil {
			testkit.Must(k.t, os.MkdirAll(dir, 0o755))
			p.setMode(dir, 0o775|fs.ModeSetgid)
			continue
		}
		testkit.Must(k.t, os.RemoveAll(dir))
		testkit.Must(k.t, os.MkdirAll(dir, 0o755))
		p.volumes[name] = &harness.Volume{T: k.t, Dir: dir, Links: map[string]bool{}}
		p.syncVolume(name)
	}
}

// syncVolume swaps the current content of a ConfigMap or Secret into its volume.
func (p *kubePod) syncVolume(name string) {
	k := p.kubelet
	k.t.Helper()
	source := p.spec.at("volumes").named(name).at("configMap")
	object := k.objects["ConfigMap/"+source.at("name").String()]
	if source.v == nil {
		source = p.spec.at("volumes").named(name).at("secret")
		object = k.objects["Secret/"+source.at("secretName").String()]
	}
	if object.v == nil {
		k.t.Fatalf("the source of the volume %s does not exist", name)
	}
	files := map[string]string{}
	for key, value := range object.at("data").fields() {
		files[key] = value.(string)
		if object.at("kind").String() == "Secret" {
			decoded, err := base64.StdEncoding.DecodeString(files[key])
			testkit.Must(k.t, err)
			files[key] = string(decoded)
		}
	}
	if items := source.at("items").list(); items != nil {
		all := files
		files = map[string]string{}
		for _, item := range items {
			files[item.at("path").String()] = all[item.at("key").String()]
		}
	}
	mode := fs.FileMode(0o644)
	if given, err := strconv.Atoi(source.at("defaultMode").String()); err == nil {
		mode = fs.FileMode(given)
	}
	v := p.volumes[name]
	v.Swap(files)
	for file := range files {
		p.setMode(v.File(file), mode)
	}
	p.setMode(v.File("..data"), 0o755)
}

// setMode leaves a file to root and gives it to the pod's fsGroup.
func (p *kubePod) setMode(file string, mode fs.FileMode) {
	group, err := strconv.Atoi(p.spec.at("securityContext", "fsGroup").String())
	testkit.Must(p.kubelet.t, err)
	testkit.Must(p.kubelet.t, os.Chown(file, 0, group))
	testkit.Must(p.kubelet.t, os.Chmod(file, mode))
}

// endpoint returns the address of a named container port.
func (p *kubePod) endpoint(port string) string {
	return net.JoinHostPort(p.address.String(), p.container.at("ports").named(port).at("containerPort").String())
}

// probe sends the request of a probe, and returns the status or 0.
func (p *kubePod) probe(name string) int {
	get := p.container.at(name, "httpGet")
	response, err := p.kubelet.https.Get(strings.ToLower(get.at("scheme").String()) + "://" + p.endpoint(get.at("port").String()) + get.at("path").String())
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

func (p *kubePod) awaitProbes() {
	p.T.Helper()
	for _, name := range []string{"startupProbe", "readinessProbe", "livenessProbe"} {
		p.Eventually("pass its "+name, func() bool { return p.probe(name) == http.StatusOK })
	}
}

// exec is kubectl exec.
func (p *kubePod) exec(command ...string) string {
	p.T.Helper()
	out, err := exec.Command(p.enter[0], slices.Concat(p.enter[1:], command)...).CombinedOutput()
	if err != nil {
		p.T.Fatalf("%v in %s: %v\n%s", command, p.Name, err, out)
	}
	return string(out)
}

// terminate sends SIGTERM. The function that it returns waits for a clean exit within the grace period.
func (p *kubePod) terminate() (wait func()) {
	p.T.Helper()
	p.Signal(syscall.SIGTERM)
	seconds, err := strconv.Atoi(p.spec.at("terminationGracePeriodSeconds").String())
	testkit.Must(p.kubelet.t, err)
	killed := time.After(time.Duration(seconds) * time.Second)
	return func() {
		p.T.Helper()
		select {
		case <-p.Done:
			if code := p.Wait(); code != 0 {
				p.T.Errorf("%s exited with %d", p.Name, code)
			}
		case <-killed:
			p.T.Fatalf("%s outlasted its grace period", p.Name)
		}
	}
}
