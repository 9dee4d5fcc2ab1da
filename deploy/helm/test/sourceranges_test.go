package test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// This file tests one rule: a list of peers is final, so the source ranges apply only to an API port without a list.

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
	json  string
	named []string // the ranges of twoRanges that the list has as an ipBlock
}

var peerLists = map[string]peerList{
	"no list":     {json: `[]`},
	"selectors":   {json: ownNamespaceAndOrders},
	"nodes":       {json: `[{"ipBlock": {"cidr": "172.16.0.0/20"}}, {"ipBlock": {"cidr": "fd00::/64"}}]`},
	"one range":   {ownNamespaceAndRange, []string{rangeV4}},
	"both ranges": {`[{"ipBlock": {"cidr": "10.0.0.0/8"}}, {"ipBlock": {"cidr": "2001:db8::/32"}}]`, []string{rangeV4, rangeV6}},
}

func TestSourceRangesApplyOnlyToAPortWithoutAList(t *testing.T) {
	runs := []struct{ helm, chosen string }{{"Helm 4", ""}, {"Helm 3", ""}, {"Helm 4", "Local"}, {"Helm 4", "Cluster"}}
	for grpcName, grpc := range peerLists {
		for restName, rest := range peerLists {
			for _, login := range []string{"no login", "tokens"} {
				for _, run := range testenv.Sample(runs, len(runs)) {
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
		want := parsePeers(t, list.json)
		wantOpen := len(want) == 0 && checks
		if wantOpen {
			want = parsePeers(t, ownNamespace)
		} else if len(want) == 0 {
			want = slices.Concat(parsePeers(t, ownNamespace), ipBlocks(rangeV4, rangeV6))
		}

		got, isOpen := admittedPeers(t, objects, newPod, port)
		require.Equal(t, wantOpen, isOpen, port)
		if !wantOpen {
			require.ElementsMatch(t, want, got, port)
			if chosen == "" && slices.ContainsFunc(want, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock != nil }) {
				wantTrafficPolicy = "Local"
			}
		}

		got, isOpen = admittedPeers(t, objects, oldPod, port)
		require.False(t, isOpen, "%s of an old Pod", port)
		require.ElementsMatch(t, want, got, "%s of an old Pod", port)
	}
	require.EqualValues(t, wantTrafficPolicy, named[*corev1.Service](t, objects, "release-coordsvc").Spec.ExternalTrafficPolicy)
}

func TestInstallNotesNameTheSourceRangesThatAListLacks(t *testing.T) {
	for name, rest := range peerLists {
		for _, login := range []string{"no login", "tokens"} {
			t.Run(name+"/"+login, func(t *testing.T) {
				t.Parallel()
				text := notes(t, plainWith(t, twoRanges, logins[login].values, "networkPolicy: {httpFrom: "+rest.json+"}")...)
				require.NotContains(t, text, "networkPolicy.grpcFrom doesn't list")

				missing := slices.DeleteFunc([]string{rangeV4, rangeV6}, func(r string) bool { return slices.Contains(rest.named, r) })
				if rest.json == "[]" || len(missing) == 0 {
					require.NotContains(t, text, "networkPolicy.httpFrom doesn't list")
				} else {
					require.Contains(t, text, "networkPolicy.httpFrom doesn't list "+strings.Join(missing, ", ")+" from")
				}
			})
		}
	}
}

// The notes suggest a list for gRPC here, which would take the source ranges away from that port unless it names them.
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
