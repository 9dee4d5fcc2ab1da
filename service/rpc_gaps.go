package service

import (
	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// lockoutWarning follows the advice to grant an ACL for all resources of a type.
const lockoutWarning = ", unless the brokers have allow.everyone.if.no.acl.found=true, because an ACL for * would then lock out other clients"

// gapsToProto returns the fields gaps and not_seen of a response.
func (a *adviser) gapsToProto(gaps []inspect.Gap) (list []*coordsvcv1.Gap, notSeen []string) {
	for _, g := range gaps {
		g.Cause = g.Cause.For(a.IAM)
		if g.Cause.MissingACL.ResourceName == "*" && a.tool() != nil {
			g.Cause.Text += lockoutWarning
		}
		m := &coordsvcv1.Gap{Kind: string(g.Kind), Fact: g.Fact, Cause: g.Cause.Text, Brokers: g.Brokers}
		if g.Topic != nil {
			m.KeyType = keyTypeToProto(g.Topic.KeyType)
		}
		if acl := g.Cause.MissingACL; acl != (inspect.ACL{}) {
			m.MissingAcl = &coordsvcv1.Acl{Operation: acl.Operation, ResourceType: acl.ResourceType, ResourceName: acl.ResourceName}
			m.Command = a.command(acl)
		}
		list, notSeen = append(list, m), append(notSeen, g.String())
	}
	return list, notSeen
}
