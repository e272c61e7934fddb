package configdiff

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// field is a field of config.Config, or of a type within it.
type field struct {
	name string // in a file
	id   string // TYPE.NAME
	typ  reflect.Type
}

// setting is the way from the top of a file to a field.
type setting []field

func (s setting) String() string {
	var names []string
	for _, f := range s {
		names = append(names, f.name)
	}
	return strings.Join(names, ".")
}

// settingsIn returns the settings of a struct. A list of groups is a setting, and so are those within it.
func settingsIn(group reflect.Type, above setting) (all []setting) {
	for member := range group.Fields() {
		name, _, _ := strings.Cut(member.Tag.Get("yaml"), ",")
		typ := member.Type
		if typ.Kind() == reflect.Pointer {
			typ = typ.Elem()
		}
		s := append(slices.Clone(above), field{name, group.Name() + "." + name, typ})
		switch {
		case !member.IsExported() || name == "-":
		case member.Anonymous:
			all = append(all, settingsIn(typ, above)...)
		case typ.Kind() == reflect.Struct:
			all = append(all, settingsIn(typ, s)...)
		case typ.Kind() == reflect.Slice && typ.Elem().Kind() == reflect.Struct:
			all = append(append(all, s), settingsIn(typ.Elem(), s)...)
		default:
			all = append(all, s)
		}
	}
	return all
}

type group = map[string]any

func parse[T any](text string) (value T) {
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	return value
}

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// groupOf returns the group of file that has the field of s, and adds the groups that are missing.
func groupOf(random *rand.Rand, file group, s setting) group {
	within := file
	for _, f := range s[:len(s)-1] {
		addCompanions(within, f)
		isList := f.typ.Kind() == reflect.Slice
		switch {
		case within[f.name] == nil && isList:
			within[f.name] = pick(random, samplesOf(f))
		case within[f.name] == nil && f.id == "Policy.tiers":
			within[f.name] = parse[group](someTiers)
		case within[f.name] == nil:
			within[f.name] = group{}
		}
		if isList {
			within = pick(random, within[f.name].([]any)).(group)
		} else {
			within = within[f.name].(group)
		}
	}
	addCompanions(within, s[len(s)-1])
	return within
}

// addCompanions adds to a group the settings without which f has no valid change.
func addCompanions(to group, f field) {
	for name, value := range parse[group](companions[f.id]) {
		if value == nil {
			delete(to, name)
		} else {
			to[name] = value
		}
	}
}

// edit is two valid files that differ in one setting.
type edit struct {
	before, after string
	policies      []string
}

// randomEdit changes s in a random file. found is false if it does not come across a valid change.
func randomEdit(random *rand.Rand, s setting, n *node, places *strings.Replacer) (_ edit, found bool) {
	f := s[len(s)-1]
	isValid := func(text string) bool {
		_, err := config.Load(config.Source{File: n.write("candidate.yaml", text), Env: []string{}})
		return err == nil
	}
	values := samplesOf(f)
	if !slices.Contains(neverRemoved, f.id) {
		values = append(values, nil)
	}
	const attempts = 200
	for range attempts {
		file := parse[group](baseSettings)
		file["http"].(group)["jwt"] = parse[group](pick(random, tokenSettings))
		maps.Copy(file["http"].(group), parse[group](surroundings[f.id].http))
		e := edit{policies: slices.Sorted(maps.Keys(basePolicies))}
		if s[0].name == "policies" {
			e.policies = []string{pick(random, e.policies)}
		}
		var policies []any
		for _, name := range e.policies {
			p := basePolicy(name)
			maps.Copy(p, parse[group](surroundings[f.id].policy))
			policies = append(policies, p)
		}
		file["policies"] = policies

		// The value may be added, changed or removed.
		within := groupOf(random, file, s)
		change := func() string {
			within[f.name] = pick(random, values)
			if within[f.name] == nil {
				delete(within, f.name)
			}
			return encode(file, places)
		}
		e.before = encode(file, places)
		if random.IntN(3) == 0 && !slices.Contains(fixedAtFirst, f.id) {
			e.before = change()
		}
		e.after = change()
		if e.before != e.after && isValid(e.before) && isValid(e.after) {
			return e, true
		}
	}
	return edit{}, false
}

func encode(file group, places *strings.Replacer) string {
	return places.Replace(string(testkit.Value(json.Marshal(file))))
}

// preparePlaces creates the files and the servers that the samples name.
func preparePlaces(t *testing.T) *strings.Replacer {
	dir := t.TempDir()
	cert, key := testkit.SelfSigned(t)
	for name, content := range map[string]string{
		"cert.pem": string(cert), "copy/cert.pem": string(cert), "key.pem": string(key), "copy/key.pem": string(key),
		"keys.json":  `{"keys":[{"kty":"oct","k":"YS1zZWNyZXQtb2YtYS1rZXktc2V0LWluLWEtZmlsZQ"}]}`,
		"shop.token": "the-token-of-the-shop", "copy/shop.token": "another-token-of-the-shop",
		"rules/domain.yaml":   "domain: edge\n",
		"copy/rules/new.yaml": "domain: other\n",
		"policies/other.yaml": "{name: other, match: {path: /other}, limits: [{algorithm: token_bucket, rate: 9/s}]}",
	} {
		file := filepath.Join(dir, name)
		testkit.Must(t, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600))
	}
	listen := func() string {
		s := httptest.NewServer(http.NotFoundHandler())
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	return strings.NewReplacer("$FILES", filepath.ToSlash(dir), "$SERVER", listen(), "$OTHER_SERVER", listen())
}

// TestAnySettingThatReadmitsIsReported changes one setting of a node whose clients have spent their
// protected quotas. If one of them is admitted again, the comparison must have said so.
func TestAnySettingThatReadmitsIsReported(t *testing.T) {
	t.Parallel()
	places := preparePlaces(t)
	seeds := testkit.Pick[uint64](t, 1, 3)
	for i, s := range settingsIn(reflect.TypeFor[config.Config](), nil) {
		f := s[len(s)-1]
		if isLeftOut(s) {
			continue
		}
		if len(samplesOf(f)) == 0 {
			t.Errorf("add values for %s to samples", f.id)
			continue
		}
		for seed := range seeds {
			t.Run(fmt.Sprint(s, " ", seed), func(t *testing.T) {
				if i%10 != 0 {
					testkit.FullOnly(t)
				}
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, xxhash.Sum64String(s.String())))
				n := &node{t: t, dir: t.TempDir()}
				e, found := randomEdit(random, s, n, places)
				if !found {
					t.Fatalf("no valid change: add values for %s to samples, or an entry to companions", f.id)
				}
				tryEdit(t, n, s, e)
				if t.Failed() {
					t.Logf("before: %s\nafter: %s", e.before, e.after)
				}
			})
		}
	}
}

func tryEdit(t *testing.T, n *node, s setting, e edit) {
	inPolicy := s[0].name == "policies"
	began := time.Now().UTC()
	testkit.Must(t, n.restart(e.before))
	spent := make(map[string][]client)
	for _, name := range e.policies {
		for _, c := range clients {
			if c.spend(n, name) {
				spent[name] = append(spent[name], c)
			}
		}
	}
	changes := n.diff(e.after)

	readmitted := make(map[string]client)
	askAgain := func() {
		for name, list := range spent {
			for _, c := range list {
				if c.ask(n, name) == http.StatusOK {
					readmitted[name] = c
				}
			}
		}
	}
	err := n.reload(e.after)
	refused := errors.Is(err, policy.ErrProtected)
	if refused != (verdict(changes) == refuses) {
		t.Errorf("the reload returns %v after %+v", err, changes)
	}
	askAgain()
	if err != nil && len(readmitted) > 0 {
		t.Errorf("the reload fails with %v, but admits %v", err, readmitted)
	}

	switch err := n.restart(e.after); {
	case errors.Is(err, policy.ErrProtected) != refused:
		t.Fatalf("the start returns %v after %+v", err, changes)
	case err == nil:
		askAgain()
	case refused && !inPolicy:
		// The refusal is right only if the setting changes keys, which shows without the protection.
		unprotect := strings.NewReplacer(`"protect":true`, `"protect":false`)
		testkit.Must(t, n.restart(unprotect.Replace(e.before)))
		after := unprotect.Replace(e.after)
		testkit.Must(t, n.restart(withSteps(after, n.restart(after))))
		askAgain()
	case refused:
	case verdict(changes) == loses && strings.Contains(err.Error(), "another identity key"):
	default: // no other setting stops a start
		t.Fatalf("the start fails: %v", err)
	}
	if time.Now().UTC().Day() != began.Day() {
		t.Skip("a new period may have begun")
	}

	if refused && !inPolicy && len(readmitted) == 0 {
		t.Errorf("the reload is refused, although no key changes: %+v", changes)
	}
	for name, c := range readmitted {
		// In most policies, such a setting can only admit a client by giving it another counter.
		needsLoss := !inPolicy && !slices.Contains(choosyPolicies, name) && s.String() != "node.data_dir"
		isLoss := func(l diff.Loss) bool { return l.Durable && (l.Policy == name || l.Policy == "") }
		isWarning := func(w diff.Warning) bool {
			aboutNode := w.Policy == "" && strings.Contains(w.Problem, "no longer reads the counts")
			return aboutNode || (w.Policy == name && strings.Contains(w.Problem, "admitted again"))
		}
		said := slices.ContainsFunc(changes.Losses, isLoss) || (!needsLoss && slices.ContainsFunc(changes.Warnings, isWarning))
		if !said {
			t.Errorf("policy %s admits %+v again, but the comparison is %+v", name, c, changes)
		}
	}
}
