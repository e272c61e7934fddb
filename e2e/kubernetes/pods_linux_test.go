package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// pod is the part of a Pod that the rows look at.
type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Annotations                  map[string]string
	}
	Spec   struct{ Containers []struct{ Image string } }
	Status struct {
		PodIP                                    string
		Conditions                               conditions
		ContainerStatuses, InitContainerStatuses []struct {
			ContainerID  string
			RestartCount int
		}
	}
}

func (p pod) name() string { return p.Metadata.Name }

// ready reports whether Services send new connections to the pod.
func (p pod) ready() bool { return p.Status.Conditions.ready() && p.Metadata.DeletionTimestamp == "" }

func (p pod) restarts() (n int) {
	for _, container := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		n += container.RestartCount
	}
	return n
}

func (p pod) String() string {
	state := "not ready"
	if p.ready() {
		state = "ready"
	} else if p.Metadata.DeletionTimestamp != "" {
		state = "terminating"
	}
	return fmt.Sprintf("%s (%s, %s)", p.name(), p.Status.PodIP, state)
}

// watchPods follows the namespace's pods until the test ends.
func (r *row) watchPods() {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.ctx)
	response, err := r.open(ctx, "/api/v1/namespaces/"+r.namespace+"/pods?watch=true&resourceVersion=0&timeoutSeconds=7200")
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err != nil {
			return
		}
		defer response.Body.Close()
		if err := r.followPods(json.NewDecoder(response.Body)); ctx.Err() == nil {
			r.t.Errorf("the watch of the pods has ended: %v", err)
		}
	}()
	r.t.Cleanup(func() {
		cancel()
		<-ended
	})
	testkit.Must(r.t, err)
}

func (r *row) followPods(events *json.Decoder) error {
	for {
		var event struct {
			Type   string
			Object pod
		}
		if err := events.Decode(&event); err != nil {
			return err
		}
		p := event.Object
		r.keepLogsOf(p)
		if p.Metadata.Annotations["helm.sh/hook"] != "" {
			continue // the pod of helm test is no node
		}
		r.mu.Lock()
		if event.Type == "DELETED" {
			r.steps.Printf("pod %s is gone", p.name())
			delete(r.watched, p.name())
		} else {
			if p.String() != r.watched[p.name()].String() {
				r.steps.Printf("pod %v", p)
			}
			r.watched[p.name()] = p
		}
		r.mu.Unlock()
	}
}

// keepLogsOf makes hard links to a pod's logs, which the kubelet deletes with the pod.
func (r *row) keepLogsOf(p pod) {
	dir := r.file(fmt.Sprintf("var/log/pods/%s_%s_%s", r.namespace, p.name(), p.Metadata.UID))
	for _, file := range testkit.Value(filepath.Glob(dir + "/*/*.log")) {
		container := filepath.Base(filepath.Dir(file))
		name := fmt.Sprintf("%s_%.8s_%s_%s", p.name(), p.Metadata.UID, container, filepath.Base(file))
		os.Link(file, filepath.Join(r.kept, name)) // fails if an earlier event has made the link
	}
}

// logOf returns what a pod's containers have printed, even if it has been deleted.
func (r *row) logOf(p pod) string {
	r.t.Helper()
	var text strings.Builder
	for _, file := range testkit.Value(filepath.Glob(fmt.Sprintf("%s/%s_%.8s_*", r.kept, p.name(), p.Metadata.UID))) {
		text.WriteString(harness.ReadFile(r.t, file))
	}
	return text.String()
}

// pods returns the pods that exist now, by name.
func (r *row) pods() []pod {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.watched), func(a, b pod) int { return strings.Compare(a.name(), b.name()) })
}

func (r *row) readyPods() []pod {
	return slices.DeleteFunc(r.pods(), func(p pod) bool { return !p.ready() })
}

// awaitPods waits until there are exactly n pods, and all are ready.
func (r *row) awaitPods(n int) []pod {
	r.t.Helper()
	var pods []pod
	r.await(fmt.Sprint(n, " ready pods"), func() error {
		pods = r.pods()
		if len(pods) != n || slices.ContainsFunc(pods, func(p pod) bool { return !p.ready() }) {
			return fmt.Errorf("the pods are %v", pods)
		}
		return nil
	})
	return pods
}

// awaitCluster is awaitPods, and also waits until each pod reaches all, and lists no other member.
func (r *row) awaitCluster(n int) []pod {
	r.t.Helper()
	pods := r.awaitPods(n)
	for _, p := range pods {
		r.await(fmt.Sprintf("%s to list %d members", p.name(), n), func() error {
			status, err := r.front.members(p)
			if err != nil {
				return err
			}
			active := 0
			for _, m := range status.Members {
				if m.State == "active" && m.Reachable {
					active++
				}
			}
			if active != n || len(status.Members) != n {
				return fmt.Errorf("it lists %+v", status.Members)
			}
			return nil
		})
	}
	return pods
}

// survivors returns those of the pods that still exist. A StatefulSet's new pods have the old names.
func (r *row) survivors(pods []pod) []pod {
	return slices.DeleteFunc(r.pods(), func(now pod) bool {
		return !slices.ContainsFunc(pods, func(p pod) bool { return p.Metadata.UID == now.Metadata.UID })
	})
}

func (r *row) awaitGone(pods ...pod) {
	r.t.Helper()
	r.await("the old pods to go", func() error {
		if left := r.survivors(pods); len(left) > 0 {
			return fmt.Errorf("%v still exist", left)
		}
		return nil
	})
}

// replacing runs commands that must replace all pods, and waits for a cluster of the same size.
func (r *row) replacing(script string) {
	r.t.Helper()
	old := r.pods()
	r.run(script)
	r.awaitGone(old...)
	r.awaitCluster(len(old))
}

// wantUndisturbed checks that the pods still run, and that none has restarted.
func (r *row) wantUndisturbed(pods []pod) {
	r.t.Helper()
	now := r.survivors(pods)
	if len(now) != len(pods) || slices.ContainsFunc(now, func(p pod) bool { return !p.ready() || p.restarts() > 0 }) {
		r.t.Errorf("the pods %v have been replaced or restarted; now there are %v", pods, r.pods())
	}
}
