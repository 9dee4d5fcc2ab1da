package service

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/internal/text/shell"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// A Login says how coordsvc logs in to Kafka, so that advice about permissions works as printed.
type Login struct {
	// Principal returns the name by which ACLs know coordsvc, such as "User:team", or "" if it is not
	// known. It may be nil.
	Principal func() string
	// Secured reports that the listener needs TLS or SASL, so that Kafka's tools need a settings file.
	Secured bool
	// IAM reports that Amazon MSK checks IAM policies instead of ACLs.
	IAM bool
}

// SetLogin sets the login. Call it before the first call arrives.
func (s *CoordinatorService) SetLogin(login Login) { s.login = login }

// adminFile stands for the settings with which an administrator connects.
const adminFile = "admin.properties"

// An adviser words the advice about permissions for one response.
type adviser struct {
	Login

	server    string // a broker for kafka-acls.sh, or "" if the brokers do not manage ACLs
	principal string // "" if it is not known
}

func (s *CoordinatorService) adviser() *adviser {
	a := &adviser{Login: s.login, server: "BROKER:9092"}
	if a.Principal != nil {
		a.principal = a.Principal()
	}
	brokers := s.cluster.Brokers()
	if n := slices.IndexFunc(brokers, func(b pool.BrokerStatus) bool { return b.Reachable }); n >= 0 {
		a.server = net.JoinHostPort(brokers[n].Host, strconv.Itoa(int(brokers[n].Port)))
	}
	if s.cluster.OffersNoACLs() {
		a.server = ""
	}
	return a
}

// grant returns what to do about a missing ACL.
func (a *adviser) grant(acl inspect.ACL) (advice, command string) {
	command = a.command(acl)
	shown := acl
	if acl.ResourceType == "GROUP" || acl.ResourceType == "TRANSACTIONAL_ID" {
		shown.ResourceName = quoteKey(acl.ResourceName)
	}
	switch {
	case a.IAM:
		return "Allow coordsvc's IAM identity " + shown.Permission(true) + ".", ""
	case a.principal != "":
		advice = "Grant " + shown.Permission(false) + " to " + a.principal + "."
	default:
		advice = "Grant " + shown.Permission(false) + " to coordsvc's principal."
	}
	if acl.Operation == "CLUSTER_ACTION" {
		advice += " This lets the principal act as a broker and read every topic. To look up a share group, use the key type GROUP instead."
	}
	if a.principal == "User:ANONYMOUS" {
		advice += " Be aware that this ACL applies to every unauthenticated client, not just coordsvc."
	}
	if a.server == "" {
		return advice + " The brokers don't support Kafka's ACL API, so use the tool that manages their permissions.", ""
	}
	if acl.ResourceName == "*" || !toolReads(acl) {
		return advice + " kafka-acls.sh would misread this name, so grant the ACL for a prefix of it, or rename the key.", ""
	}
	if command != "" && a.Secured {
		advice += " In the command, " + adminFile + " is a client config with admin permissions."
	}
	return advice, command
}

// toolReads reports whether kafka-acls.sh takes the name as it is. It trims names, and Kafka refuses an empty one.
func toolReads(acl inspect.ACL) bool {
	name := acl.ResourceName
	return acl.ResourceType == "CLUSTER" || name != "" && name[0] > ' ' && name[len(name)-1] > ' ' && !strings.ContainsRune(name, 0)
}

// aclOptions has the options of kafka-acls.sh, by resource type.
var aclOptions = map[string]string{"CLUSTER": "--cluster", "TOPIC": "--topic", "GROUP": "--group", "TRANSACTIONAL_ID": "--transactional-id"}

// aclOperations has the operations as kafka-acls.sh spells them.
var aclOperations = map[string]string{"DESCRIBE": "Describe", "DESCRIBE_CONFIGS": "DescribeConfigs", "CLUSTER_ACTION": "ClusterAction"}

// tool returns the first words of a command that adds an ACL, or nil if there is none.
func (a *adviser) tool() []string {
	if a.IAM || a.server == "" {
		return nil
	}
	words := []string{"kafka-acls.sh", "--bootstrap-server", a.server}
	if a.Secured {
		words = append(words, "--command-config", adminFile)
	}
	return append(words, "--add", "--allow-principal", cmp.Or(a.principal, "User:coordsvc"))
}

// command returns the command that adds an ACL, or "" if there is none. The name * stands for all resources.
func (a *adviser) command(acl inspect.ACL) string {
	words := a.tool()
	if words == nil || !toolReads(acl) {
		return ""
	}
	words = append(words, "--operation", aclOperations[acl.Operation], aclOptions[acl.ResourceType])
	if acl.ResourceType != "CLUSTER" {
		words = append(words, acl.ResourceName)
	}
	return shell.Line(words...)
}

// adviseIAM replaces the advice of results that Kafka denied, if ACLs would not help.
func (s *CoordinatorService) adviseIAM(t kafkawire.KeyType, results []Result) {
	if !s.login.IAM || !inspect.Listable(t) {
		return
	}
	do := "allow coordsvc's IAM identity " + inspect.KeyACL(t, "%[2]s").Permission(true)
	for i := range results {
		if e := results[i].Err; e != nil && e.GRPC == codes.PermissionDenied {
			advised := *e // other calls share e
			advised.Do, results[i].Err = do, &advised
		}
	}
}
