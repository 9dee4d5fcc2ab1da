package test

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// This file evaluates the ingress rules of NetworkPolicies as a network plugin would.

// A caller is a Pod without labels in a namespace, or an address outside the Kubernetes cluster.
type caller struct{ namespace, address string }

var (
	neighbor   = caller{namespace: "kafka-tools"}
	ordersPod  = caller{namespace: "orders"}
	strangePod = caller{namespace: "other"}
	inRange    = caller{address: "10.1.2.3"}
	outOfRange = caller{address: "192.0.2.1"}
	callers    = []caller{neighbor, ordersPod, strangePod, inRange, outOfRange}
)

// mainPolicy returns the NetworkPolicy that covers all Pods of the release.
func mainPolicy(t *testing.T, objects []object) *networkingv1.NetworkPolicy {
	t.Helper()
	return named[*networkingv1.NetworkPolicy](t, objects, one[*appsv1.Deployment](t, objects).Name)
}

func matches(t *testing.T, selector *metav1.LabelSelector, set labels.Set) bool {
	t.Helper()
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	require.NoError(t, err)
	return parsed.Matches(set)
}

// policiesOf returns the policies that restrict one direction of a Pod's traffic.
func policiesOf(t *testing.T, objects []object, pod labels.Set, direction networkingv1.PolicyType) []*networkingv1.NetworkPolicy {
	t.Helper()
	return slices.DeleteFunc(all[*networkingv1.NetworkPolicy](objects), func(p *networkingv1.NetworkPolicy) bool {
		return !matches(t, &p.Spec.PodSelector, pod) || !slices.Contains(p.Spec.PolicyTypes, direction)
	})
}

// admittedPeers returns the peers that may connect to a named port of a Pod. The port is open to everybody if no policy
// selects the Pod, or if a rule for the port has no peers.
func admittedPeers(t *testing.T, objects []object, pod labels.Set, port string) (peers []networkingv1.NetworkPolicyPeer, isOpen bool) {
	t.Helper()
	policies := policiesOf(t, objects, pod, networkingv1.PolicyTypeIngress)
	isOpen = len(policies) == 0
	isPort := func(p networkingv1.NetworkPolicyPort) bool { return p.Port == nil || p.Port.StrVal == port }
	for _, policy := range policies {
		for _, rule := range policy.Spec.Ingress {
			if len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, isPort) {
				peers = append(peers, rule.From...)
				isOpen = isOpen || len(rule.From) == 0
			}
		}
	}
	return peers, isOpen
}

// admitted returns the callers that may connect to a named port of a Pod.
func admitted(t *testing.T, objects []object, pod labels.Set, port string) []caller {
	t.Helper()
	peers, isOpen := admittedPeers(t, objects, pod, port)
	return slices.DeleteFunc(slices.Clone(callers), func(c caller) bool {
		return !isOpen && !slices.ContainsFunc(peers, func(peer networkingv1.NetworkPolicyPeer) bool { return c.is(t, peer) })
	})
}

func (c caller) is(t *testing.T, peer networkingv1.NetworkPolicyPeer) bool {
	t.Helper()
	switch {
	case peer.IPBlock != nil:
		contains := func(cidr string) bool { return netip.MustParsePrefix(cidr).Contains(netip.MustParseAddr(c.address)) }
		return c.address != "" && contains(peer.IPBlock.CIDR) && !slices.ContainsFunc(peer.IPBlock.Except, contains)
	case c.namespace == "", peer.PodSelector != nil && !matches(t, peer.PodSelector, nil):
		return false
	case peer.NamespaceSelector == nil:
		return c == neighbor
	}
	return matches(t, peer.NamespaceSelector, labels.Set{"kubernetes.io/metadata.name": c.namespace})
}
