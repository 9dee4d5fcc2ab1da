package test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// This file tests one rule: the NetworkPolicy admits each source range on both API ports. If an ipBlock in httpFrom or
// grpcFrom overlaps a range, the lists decide about that range instead.

const (
	rangeV4   = "10.0.0.0/8"
	rangeV6   = "2001:db8::/32"
	twoRanges = "service: {type: LoadBalancer, loadBalancerSourceRanges: ['" + rangeV4 + "', '" + rangeV6 + "']}"
)

type peers = []networkingv1.NetworkPolicyPeer

func parsePeers(t *testing.T, text string) (parsed peers) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &parsed))
	return parsed
}

func ipBlocks(cidrs ...string) (blocks peers) {
	for _, cidr := range cidrs {
		blocks = append(blocks, networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: cidr}})
	}
	return blocks
}

// A peerList is a value for httpFrom or grpcFrom.
type peerList struct {
	json     string
	overlaps []string // the ranges of twoRanges that an ipBlock in the list overlaps
}

var peerLists = map[string]peerList{
	"no list":         {json: `[]`},
	"selectors":       {json: ownNamespaceAndOrders},
	"nodes":           {json: `[{"ipBlock": {"cidr": "172.16.0.0/20"}}, {"ipBlock": {"cidr": "fd00::/64"}}]`},
	"one range":       {ownNamespaceAndRange, []string{rangeV4}},
	"narrower blocks": {`[{"ipBlock": {"cidr": "10.9.0.0/16"}}, {"ipBlock": {"cidr": "2001:db8:1::/48"}}]`, []string{rangeV4, rangeV6}},
	"all but a range": {`[{"ipBlock": {"cidr": "::/0", "except": ["2001:db8::/32"]}}]`, []string{rangeV6}},
}

func TestNetworkPolicyAdmitsEachSourceRangeUnlessAListOverlapsIt(t *testing.T) {
	for grpcName, grpc := range peerLists {
		for restName, rest := range peerLists {
			for _, login := range []string{"no login", "tokens"} {
				for _, run := range []struct{ helm, chosen string }{{"Helm 4", ""}, {"Helm 3", ""}, {"Helm 4", "Local"}, {"Helm 4", "Cluster"}} {
					t.Run(fmt.Sprintf("gRPC %s/REST %s/%s/%s %s", grpcName, restName, login, run.helm, run.chosen), func(t *testing.T) {
						t.Parallel()
						checkSourceRanges(t, helms[run.helm], grpc, rest, login, run.chosen)
					})
				}
			}
		}
	}
}

// checkSourceRanges checks the peers of both API ports, for the new Pods and for older Pods without authentication.
// The argument chosen is the user's externalTrafficPolicy.
func checkSourceRanges(t *testing.T, program string, grpc, rest peerList, login, chosen string) {
	t.Helper()
	checks := logins[login].checks
	args := plainWith(t, twoRanges, logins[login].values, "service: {externalTrafficPolicy: '"+chosen+"'}",
		"networkPolicy: {grpcFrom: "+grpc.json+", httpFrom: "+rest.json+"}")
	out, errs, err := helm(program, slices.Concat([]string{"template", "release", chart}, args)...)
	if chosen == "Cluster" && !checks && (grpc.json == "[]" || rest.json == "[]") {
		require.Contains(t, errs, "- service.externalTrafficPolicy: Cluster hides the callers' addresses")
		return
	}
	require.NoError(t, err, errs)

	objects := decode(t, out)
	newPod := one[*appsv1.Deployment](t, objects).Spec.Template.Labels
	oldPod := maps.Clone(newPod)
	delete(oldPod, "coordsvc/checks-callers")

	wantTrafficPolicy := chosen
	for port, list := range map[string]peerList{"grpc": grpc, "http": rest} {
		own, added := parsePeers(t, list.json), []string{rangeV4, rangeV6}
		wantOpen := len(own) == 0 && checks
		if len(own) == 0 {
			own = parsePeers(t, ownNamespace)
		} else {
			added = slices.DeleteFunc(added, func(r string) bool { return slices.Contains(grpc.overlaps, r) || slices.Contains(rest.overlaps, r) })
		}
		want := slices.Concat(own, ipBlocks(added...))

		got, isOpen := admittedPeers(t, objects, newPod, port)
		require.Equal(t, wantOpen, isOpen, port)
		if !wantOpen {
			require.ElementsMatch(t, want, got, port)
			if chosen == "" && slices.ContainsFunc(want, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock != nil }) {
				wantTrafficPolicy = "Local"
			}
		}

		if checks {
			want = own
		}
		got, isOpen = admittedPeers(t, objects, oldPod, port)
		require.False(t, isOpen, "%s of an old Pod", port)
		require.ElementsMatch(t, want, got, "%s of an old Pod", port)
	}
	require.EqualValues(t, wantTrafficPolicy, named[*corev1.Service](t, objects, "release-coordsvc").Spec.ExternalTrafficPolicy)
}

// Helm has no function for CIDRs, so the chart parses them itself.
func TestChartAgreesWithNetipOnWhichBlocksOverlap(t *testing.T) {
	cidrs := []string{
		"0.0.0.0/0", "8.0.0.0/6", "10.0.0.0/8", "10.1.2.3/8", "10.127.255.255/32", "10.128.0.0/9", "11.0.0.0/8", "32.1.13.184/32",
		"::/0", "::1/128", "a00::/8", "2001:db8::/32", "2001:0DB8:0:0:0:0:0:0/33", "2001:db8:8000::/33", "2001:db9::/32",
		"2001:db8::1:0/112", "2001:db8::1:10/128", "2001:db8:0:0:0:0:1:a/128", "2001:db8:1::/48", "fe80::/10", "ffff::/16",
		"64:ff9b::10.0.0.0/104", "64:ff9b::a01:0/112", "64:ff9b::b00:0/104",
	}
	ranges, err := json.Marshal(cidrs)
	require.NoError(t, err)
	for i, block := range cidrs {
		for helmName, program := range helms {
			t.Run(fmt.Sprint(i, "/", helmName), func(t *testing.T) {
				t.Parallel()
				objects := decode(t, render(t, program, "release", plainWith(t,
					"service: {type: LoadBalancer, loadBalancerSourceRanges: "+string(ranges)+"}",
					"networkPolicy: {httpFrom: [{ipBlock: {cidr: '"+block+"'}}]}")...))
				added := slices.DeleteFunc(slices.Clone(cidrs), func(r string) bool {
					return netip.MustParsePrefix(r).Overlaps(netip.MustParsePrefix(block))
				})
				got, _ := admittedPeers(t, objects, one[*appsv1.Deployment](t, objects).Spec.Template.Labels, "http")
				require.ElementsMatch(t, ipBlocks(append(added, block)...), got, block)
			})
		}
	}
}

// The notes suggest a list for gRPC here. An ipBlock in that list also affects REST, and an ipBlock for REST affects gRPC.
func TestValuesInInstallNotesKeepTheSourceRangesOnBothPorts(t *testing.T) {
	for name, rest := range peerLists {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			blocks := func(args []string, port string) peers {
				objects := decode(t, render(t, helms["Helm 4"], "release", args...))
				got, _ := admittedPeers(t, objects, one[*appsv1.Deployment](t, objects).Spec.Template.Labels, port)
				return slices.DeleteFunc(got, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock == nil })
			}
			before := plainWith(t, twoRanges, "networkPolicy: {httpFrom: "+rest.json+"}")
			suggested := suggestedValues.FindString(notes(t, before...))
			require.Contains(t, suggested, "grpcFrom")
			after := slices.Concat(before, valuesArgs(t, suggested))
			for _, port := range []string{"grpc", "http"} {
				require.ElementsMatch(t, blocks(before, port), blocks(after, port), port)
			}
		})
	}
}
