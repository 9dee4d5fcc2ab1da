package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// strictACLs are all the permissions that ok-to-stop and is-whole can ever need.
var strictACLs = []inspect.ACL{
	{Operation: "DESCRIBE", ResourceType: "TOPIC", ResourceName: "*"},
	{Operation: "DESCRIBE_CONFIGS", ResourceType: "TOPIC", ResourceName: "*"},
	{Operation: "DESCRIBE", ResourceType: "CLUSTER"},
	inspect.KeyACL(kafkawire.KeyTypeGroup, "*"),
	inspect.KeyACL(kafkawire.KeyTypeTransaction, "*"),
}

func lacksACL(gap inspect.Gap) bool { return gap.Cause.MissingACL != inspect.ACL{} }

// untestedACLs returns a gap for each permission that a strict check could not try out, if Kafka has denied another one.
// One denial can hide the next, and some permissions matter only after the first topic or transaction, so the user would
// otherwise have to ask an administrator several times.
func (s *Stop) untestedACLs(gaps []inspect.Gap) (untested []inspect.Gap) {
	denials := filter(gaps, lacksACL)
	if !s.Strict || denials == nil {
		return nil
	}

	for _, acl := range strictACLs {
		isDenied := slices.ContainsFunc(denials, func(gap inspect.Gap) bool { return gap.Cause.MissingACL == acl })
		if !isDenied && !s.hasUsed(acl, denials) {
			cause := inspect.Cause{Text: "if any such permission is missing, this check will fail later, so grant it now", MissingACL: acl}
			untested = append(untested, inspect.Gap{Kind: inspect.GapPermission, Fact: "whether it has " + acl.Permission(s.IAM), Cause: cause})
		}
	}
	return untested
}

// hasUsed reports whether the check has relied on one of strictACLs, and Kafka has allowed it.
func (s *Stop) hasUsed(acl inspect.ACL, denials []inspect.Gap) bool {
	switch acl.ResourceType {
	case "CLUSTER":
		return s.facts.SeesAllGroups
	case "TOPIC": // the internal topics prove nothing, because they often have ACLs of their own
		readConfigs := slices.ContainsFunc(s.facts.UserTopics, func(t inspect.UserTopic) bool { return t.MinInSync > 0 })
		return readConfigs && !slices.ContainsFunc(denials, func(gap inspect.Gap) bool { return gap.Cause.MissingACL.ResourceType == "TOPIC" })
	default:
		return slices.ContainsFunc(s.facts.Resizes, func(r inspect.Resize) bool {
			return inspect.KeyACL(r.Topic.KeyType, "*") == acl && r.NotSeen == inspect.Cause{}
		})
	}
}
