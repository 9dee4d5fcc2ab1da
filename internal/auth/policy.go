package auth

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/files/plainyaml"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// policy says which keys each caller may look up, and which topic names it may see. It denies everything that no rule
// allows. This is an example of a policy file:
//
//	hide-other-clusters: true          # default: every caller sees every cluster
//	rules:
//	  - callers: ["token:payments", "cert:spiffe://prod.example/payments/*"]
//	    clusters: [prod-eu]              # default: every cluster
//	    key-types: [GROUP, TRANSACTION]  # default: every type
//	    prefixes: ["payments-"]          # "" allows every key
//	    topic-prefixes: ["payments-"]    # default: no topic
type policy struct {
	rules []rule
	// hideOtherClusters lets a caller see only the clusters in which some rule applies to that caller.
	hideOtherClusters bool
}

type rule struct {
	callers  []pattern
	clusters []string             // nil: every cluster
	keyTypes []coordsvcv1.KeyType // nil: every type
	prefixes []string
	topics   []string // the prefixes of the topic names that the callers may see
}

// keyPrefixes returns the prefixes of the keys that the caller may look up, for one cluster and one key type.
func (p *policy) keyPrefixes(caller Caller, cluster string, keyType coordsvcv1.KeyType) []string {
	if keyType == coordsvcv1.KeyType_KEY_TYPE_UNSPECIFIED {
		keyType = coordsvcv1.KeyType_GROUP
	}
	var prefixes []string
	for _, r := range p.rules {
		if (r.keyTypes == nil || slices.Contains(r.keyTypes, keyType)) && r.isFor(caller, cluster) {
			prefixes = append(prefixes, r.prefixes...)
		}
	}
	return prefixes
}

// topicPrefixes returns the prefixes of the topic names that the caller may see in a cluster.
func (p *policy) topicPrefixes(caller Caller, cluster string) (prefixes []string) {
	for _, r := range p.rules {
		if r.isFor(caller, cluster) {
			prefixes = append(prefixes, r.topics...)
		}
	}
	return prefixes
}

func (r rule) isFor(caller Caller, cluster string) bool {
	return (r.clusters == nil || slices.Contains(r.clusters, cluster)) && r.matchesCaller(caller)
}

func (r rule) matchesCaller(caller Caller) bool {
	return slices.ContainsFunc(r.callers, func(p pattern) bool { return slices.ContainsFunc(caller.Names, p.matches) })
}

// authorize returns the indexes of the keys that the caller may not look up.
func (p *policy) authorize(caller Caller, cluster string, keyType coordsvcv1.KeyType, keys []string) (denied []int) {
	prefixes := p.keyPrefixes(caller, cluster, keyType)
	if slices.Contains(prefixes, "") {
		return nil
	}
	for i, key := range keys {
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			denied = append(denied, i)
		}
	}
	return denied
}

var errNoRule = errors.New("it has no rule, so it would deny every key to every caller; add a list named rules, such as rules: [{callers: […], prefixes: […]}]")

// parsePolicy parses a policy file, whose rules may refer only to the given clusters. An error in a rule includes the
// line number.
func parsePolicy(content []byte, clusters []string) (*policy, error) {
	body, mistake := plainyaml.Parse(content)
	if mistake != nil {
		return nil, mistake
	}
	reader := &policyReader{policy: &policy{}, clusters: clusters}
	fields := map[string]func(ast.Node) error{"rules": reader.rules, "hide-other-clusters": reader.hideOtherClusters}
	if err := reader.mapping(body, fields); err != nil {
		return nil, err
	}
	if len(reader.policy.rules) == 0 {
		return nil, errNoRule
	}
	return reader.policy, nil
}

// policyReader builds a policy from the YAML syntax tree of a policy file.
type policyReader struct {
	policy   *policy
	clusters []string
}

func mistakeAt(node ast.Node, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", plainyaml.Line(node), fmt.Sprintf(format, args...))
}

// withoutSecret formats a rejected value from the policy file for an error message. It quotes the value if it looks
// like a name, and redacts it otherwise. The value may be a secret, because people write a caller's token instead of
// its name, or confuse the policy file with the token file.
func withoutSecret(text string) string {
	if redact.IsName(strings.NewReplacer(":", "-", "/", "-", "@", "-").Replace(strings.TrimRight(text, "*-:/"))) {
		return clip(text)
	}
	return redact.Mark
}

// mapping reads a YAML mapping. For each entry, it calls fields[name] with the entry's value. Unknown and
// repeated names are errors.
func (r *policyReader) mapping(node ast.Node, fields map[string]func(ast.Node) error) error {
	if node == nil {
		return nil
	}
	pairs, ok := plainyaml.Pairs(node)
	if !ok {
		return mistakeAt(node, "%s is expected here, followed by a colon", fieldNames(fields))
	}

	seen := map[string]bool{}
	for _, pair := range pairs {
		name, _ := plainyaml.KeyText(pair.Key)
		read, known := fields[name]
		switch {
		case !known:
			return mistakeAt(pair.Key, "%s is not a known field; the fields are %s", withoutSecret(name), fieldNames(fields))
		case seen[name]:
			return mistakeAt(pair.Key, "%s is given twice", name)
		}
		seen[name] = true
		if err := read(pair.Value); err != nil {
			return err
		}
	}
	return nil
}

func fieldNames(fields map[string]func(ast.Node) error) string {
	return strings.Join(slices.Sorted(maps.Keys(fields)), ", ")
}

func (r *policyReader) hideOtherClusters(node ast.Node) error {
	text, _ := plainyaml.Text(node)
	hide, ok := spelling.Bool(text)
	if !ok {
		return mistakeAt(node, "hide-other-clusters must be true or false")
	}
	r.policy.hideOtherClusters = hide
	return nil
}

func (r *policyReader) rules(node ast.Node) error {
	if _, isBlank := node.(*ast.NullNode); isBlank {
		return nil
	}
	list, ok := node.(*ast.SequenceNode)
	if !ok {
		return mistakeAt(node, "rules must be a list: each rule begins with a dash")
	}
	for _, entry := range list.Values {
		if err := r.rule(entry); err != nil {
			return err
		}
	}
	return nil
}

func (r *policyReader) rule(node ast.Node) error {
	var made rule
	err := r.mapping(node, map[string]func(ast.Node) error{
		"callers": stringList("callers", func(text string) error {
			caller, err := parseCaller(text)
			made.callers = append(made.callers, caller)
			return err
		}),
		"clusters": stringList("clusters", func(text string) error {
			i := slices.IndexFunc(r.clusters, func(name string) bool { return strings.EqualFold(name, text) })
			if i < 0 {
				return fmt.Errorf("there is no cluster %s in the settings (clusters)", withoutSecret(text))
			}
			made.clusters = append(made.clusters, r.clusters[i])
			return nil
		}),
		"key-types": stringList("key-types", func(text string) error {
			value, ok := coordsvcv1.KeyType_value[strings.ToUpper(text)]
			if !ok || value == 0 {
				return fmt.Errorf("%s is not a key type; use GROUP, TRANSACTION or SHARE", withoutSecret(text))
			}
			made.keyTypes = append(made.keyTypes, coordsvcv1.KeyType(value))
			return nil
		}),
		"prefixes": stringList("prefixes", func(text string) error {
			made.prefixes = append(made.prefixes, text)
			return nil
		}),
		"topic-prefixes": stringList("topic-prefixes", func(text string) error {
			if strings.Contains(text, "*") {
				return fmt.Errorf(`a topic prefix cannot contain *; write %q, or "" for every topic`, strings.ReplaceAll(text, "*", ""))
			}
			made.topics = append(made.topics, text)
			return nil
		}),
	})

	switch {
	case err != nil:
		return err
	case len(made.callers) == 0:
		return mistakeAt(node, `a rule needs callers, for example ["token:payments"]`)
	case len(made.prefixes) == 0 && len(made.topics) == 0:
		return mistakeAt(node, `a rule needs prefixes, for example ["payments-"], or [""] for every key`)
	}

	r.policy.rules = append(r.policy.rules, made)
	return nil
}

// stringList returns a function that reads a non-empty YAML list of plain strings, and calls addEntry for each string.
func stringList(name string, addEntry func(string) error) func(ast.Node) error {
	return func(node ast.Node) error {
		list, ok := node.(*ast.SequenceNode)
		if !ok || len(list.Values) == 0 {
			return mistakeAt(node, "%s must be a list with at least one entry", name)
		}
		for _, entry := range list.Values {
			text, ok := plainyaml.Text(entry)
			if !ok {
				return mistakeAt(entry, "an entry of %s must be a plain string, without anchors or tags", name)
			}
			if err := addEntry(text); err != nil {
				return mistakeAt(entry, "%s", err)
			}
		}
		return nil
	}
}

// callerKinds lists the prefixes that a caller's name can begin with.
var callerKinds = []string{"token:", jwtPrefix, "cert:"}

// parseCaller parses an entry in a rule's list of callers. The name after the prefix "cert:" has the same syntax as an
// entry of the setting auth.allowed-subjects, except that it may also be just *, which matches every name in a
// certificate.
func parseCaller(text string) (pattern, error) {
	if text == "*" { // every caller
		return pattern(text), nil
	}
	if name, ok := strings.CutPrefix(text, "cert:"); ok && name != "" && name != "*" {
		names, err := parseSubjects([]string{name})
		if err != nil {
			return "", err
		}
		return "cert:" + names[0], nil
	}
	name, _ := strings.CutSuffix(text, "*")
	if !slices.ContainsFunc(callerKinds, func(kind string) bool { return strings.HasPrefix(name, kind) }) {
		return "", fmt.Errorf("%s does not begin with token:, jwt: or cert:; use \"*\" for every caller", withoutSecret(text))
	}
	return pattern(text), nil
}
