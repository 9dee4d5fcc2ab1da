package auth

import (
	"fmt"
	"strings"
)

// warnings returns a warning for each * in the policy that looks like a wildcard but is matched literally: any * in a
// key prefix, and a * in the middle of a caller's name. Don't turn these into wildcards, because existing rules would
// then grant more access.
func (p *policy) warnings() []string {
	var found []string
	for i, r := range p.rules {
		for _, prefix := range r.prefixes {
			if before, _, ok := strings.Cut(prefix, "*"); ok {
				found = append(found, fmt.Sprintf("rule %d: the * in the prefix %s is not a wildcard; to allow all keys that begin with the text before it, write %s",
					i+1, clip(prefix), clip(before)))
			}
		}
		for _, caller := range r.callers {
			if caller.hasInnerStar() {
				found = append(found, fmt.Sprintf("rule %d: the * inside the caller %s is not a wildcard; only a trailing * matches any text",
					i+1, clip(string(caller))))
			}
		}
	}
	return found
}
