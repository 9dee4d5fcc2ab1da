package inspect

import (
	"context"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// An ACL is a Kafka permission. ResourceName is empty for the resource type CLUSTER.
type ACL struct{ Operation, ResourceType, ResourceName string }

var describeCluster = ACL{Operation: "DESCRIBE", ResourceType: "CLUSTER"}

// KeyACL returns the ACL that allows the lookup of a key.
func KeyACL(t kafkawire.KeyType, key string) ACL {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return ACL{"DESCRIBE", "TRANSACTIONAL_ID", key}
	case kafkawire.KeyTypeShare:
		return ACL{Operation: "CLUSTER_ACTION", ResourceType: "CLUSTER"}
	default:
		return ACL{"DESCRIBE", "GROUP", key}
	}
}

// iamActions maps a Kafka operation and resource type to the matching IAM action of Amazon MSK.
var iamActions = map[[2]string]string{
	{"DESCRIBE", "CLUSTER"}:          "kafka-cluster:DescribeCluster",
	{"DESCRIBE_CONFIGS", "CLUSTER"}:  "kafka-cluster:DescribeClusterDynamicConfiguration",
	{"DESCRIBE", "TOPIC"}:            "kafka-cluster:DescribeTopic",
	{"DESCRIBE_CONFIGS", "TOPIC"}:    "kafka-cluster:DescribeTopicDynamicConfiguration",
	{"DESCRIBE", "GROUP"}:            "kafka-cluster:DescribeGroup",
	{"DESCRIBE", "TRANSACTIONAL_ID"}: "kafka-cluster:DescribeTransactionalId",
}

// Action returns the name of the operation. If iam is true, it returns the matching IAM action where there is one,
// because Amazon MSK with IAM ignores ACLs.
func (a ACL) Action(iam bool) string {
	if action, ok := iamActions[[2]string{a.Operation, a.ResourceType}]; iam && ok {
		return action
	}
	return a.Operation
}

// Permission describes the ACL in words, such as "DESCRIBE on TOPIC orders". If iam is true, it uses the IAM action of
// Amazon MSK as the operation; see [ACL.Action].
func (a ACL) Permission(iam bool) string {
	return strings.TrimSpace(a.Action(iam) + " on " + a.ResourceType + " " + a.ResourceName)
}

// missing returns the Cause for a check that coordsvc could not make because it lacks the given ACL.
func missing(acl ACL) Cause {
	return Cause{Text: "grant coordsvc " + acl.Permission(false), MissingACL: acl, textForIAM: "grant coordsvc " + acl.Permission(true)}
}

var noPermissionsShown = Cause{Text: "they don't support DescribeAcls, and Metadata doesn't say whether coordsvc can see every topic"}

// refusal returns the reason why a broker denied an action, such as "list reassignments". It blames a missing DESCRIBE on
// CLUSTER, unless coordsvc is known to have that permission. So use it only for actions that need DESCRIBE on CLUSTER.
func (view *View) refusal(action string) Cause {
	// If SeesAllGroups is true, coordsvc already has DESCRIBE on CLUSTER, so advice to grant it would not help.
	if view.SeesAllGroups {
		return Cause{Text: "the broker denied the request to " + action + ", although coordsvc has " + describeCluster.Permission(false)}
	}
	return missing(describeCluster)
}

// mayDescribeConfigs reports whether coordsvc has the DESCRIBE_CONFIGS permission on CLUSTER. Kafka can list a client's
// permissions in the Metadata response. If that list is unavailable, mayDescribeConfigs assumes that the permission is
// missing. [Inspector.Unidentified] then advises the user to grant it.
func (i *Inspector) mayDescribeConfigs(ctx context.Context) bool {
	const (
		describeConfigs kafkawire.ACLOperations = 1 << 10
		withPermissions kafkawire.Version       = 8
	)
	return orZero(askAny(ctx, i.cluster, nil, func(ctx context.Context, lease *pool.Lease) (bool, error) {
		if !speaks(lease, kafkawire.APIKeyMetadata, withPermissions) {
			return false, nil
		}
		m, err := readMetadata(ctx, lease, new(kafkawire.MetadataRequest))
		return err == nil && m.ClusterOperations&describeConfigs != 0, err
	}))
}

// For returns the cause in the wording that fits the cluster's access control. If iam is true (Amazon MSK with IAM), the
// text names the missing IAM action instead of the missing ACL. If iam is false, c is returned unchanged.
func (c Cause) For(iam bool) Cause {
	if iam && c.textForIAM != "" {
		c.Text = c.textForIAM
	}
	return c
}
