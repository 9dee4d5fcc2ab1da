package test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const (
	withTokens       = "secrets: {tokens: {name: a}}\n"
	withIssuer       = "config: {auth: {oidc: {issuer: 'https://login.example/realms/prod', audience: a}}}\n"
	withCertificates = "config: {tls: {enabled: true, client-auth: require}}\nsecrets: {serverTLS: {name: a}, clientCA: {name: a}}\n"
	withSubjects     = "config: {auth: {oidc: {subjects: [orders]}}}\n"
	withPolicy       = "policy: {hide-other-clusters: true, rules: [{callers: ['jwt:system:serviceaccount:orders:*'], prefixes: [a]}]}\n"
)

// logins lists the ways to configure authentication, and whether the Pods then keep out strangers themselves.
var logins = map[string]struct {
	values string
	checks bool
}{
	"no login":     {"", false},
	"tokens":       {withTokens, true},
	"issuer":       {withIssuer + withPolicy, true},
	"certificates": {withCertificates, true},
}

// A revision is the result of one combination of values.
type revision struct {
	name    string
	objects []object
	pod     labels.Set
	// checks is true if the Pods keep out strangers themselves, and published if callers outside can reach the Service.
	checks, published bool
	listed            map[string][]caller // the callers that the values list, by port
	ranges            bool
}

// revisions renders every combination of login, peers and exposure that the chart accepts.
func revisions(t *testing.T) (made []revision) {
	t.Helper()
	const orders = "[{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: orders}}}]"
	lists := map[string]map[string][]caller{
		"":                    {},
		"httpFrom: " + orders: {"http": {ordersPod}},
		"httpFrom: " + orders + ", grpcFrom: " + orders: {"http": {ordersPod}, "grpc": {ordersPod}},
	}
	for loginName, login := range logins {
		for list, listed := range lists {
			for _, exposure := range []string{"", restIngress, grpcRoute, nodePort, sourceRanges} {
				r := revision{
					name:   loginName + " " + list + " " + strings.TrimSpace(exposure),
					checks: login.checks, published: exposure != "", listed: listed, ranges: exposure == sourceRanges,
				}
				args := plainWith(t, login.values, exposure, "networkPolicy: {egress: {enabled: true}, "+list+"}")
				out, errs, err := helm(helms["Helm 4"], slices.Concat([]string{"template", "release", chart}, args)...)

				needsList := map[string]string{restIngress: "http", grpcRoute: "grpc", nodePort: "grpc"}[exposure]
				if !login.checks && needsList != "" && listed[needsList] == nil {
					require.Contains(t, errs, "would publish the API", r.name)
					continue
				}
				require.NoError(t, err, "%s: %s", r.name, errs)
				r.objects = decode(t, out)
				r.pod = one[*appsv1.Deployment](t, r.objects).Spec.Template.Labels
				made = append(made, r)
			}
		}
	}
	return made
}

// wantCallers returns who should be able to connect to an API port of a Pod while r is installed.
func (r revision) wantCallers(port string, podChecks bool) []caller {
	switch {
	case r.listed[port] != nil:
		return r.listed[port]
	case r.checks && podChecks:
		return callers
	case r.ranges && !r.checks:
		return []caller{neighbor, inRange}
	default:
		return []caller{neighbor}
	}
}

// During an upgrade or a rollback, the objects of one revision apply to the Pods of another. Whatever authentication
// opens must be open only for the Pods that are known to check their callers.
func TestAuthenticationOpensOnlyThePodsThatCheckTheirCallers(t *testing.T) {
	t.Parallel()
	installed := revisions(t)
	earlierChart := revision{name: "an earlier chart", pod: labels.Set{
		"app.kubernetes.io/name": "coordsvc", "app.kubernetes.io/instance": "release", "app.kubernetes.io/component": "server",
	}}
	labeledByHand := revision{name: "an earlier chart, labeled by hand", checks: true, pod: maps.Clone(earlierChart.pod)}
	labeledByHand.pod["coordsvc/checks-callers"] = "true"

	for _, old := range append(slices.Clone(installed), earlierChart, labeledByHand) {
		for _, next := range installed {
			at := "from " + old.name + " to " + next.name
			for _, port := range []string{"grpc", "http"} {
				require.Equal(t, next.wantCallers(port, old.checks), admitted(t, next.objects, old.pod, port), "%s port %s", port, at)
			}
			require.Equal(t, callers, admitted(t, next.objects, old.pod, "admin"), "admin port %s", at)
			require.Len(t, policiesOf(t, next.objects, old.pod, networkingv1.PolicyTypeEgress), 1, "egress %s", at)

			selects := func(service string) bool {
				return labels.SelectorFromSet(named[*corev1.Service](t, next.objects, service).Spec.Selector).Matches(old.pod)
			}
			require.Equal(t, old.checks || !next.checks || !next.published, selects("release-coordsvc"), "Service %s", at)
			require.True(t, selects("release-coordsvc-headless"), "Prometheus loses the old Pods %s", at)
		}
	}
}

func TestReleaseOpensNoPodOfAnotherRelease(t *testing.T) {
	for helmName, program := range helms {
		long := decode(t, render(t, program, strings.Repeat("a", 53), plainWith(t, withTokens)...))
		checkMetadata(t, long)
		requirePeers(t, long, anybody, anybody)

		other := decode(t, render(t, program, "other", plainWith(t, withTokens, "networkPolicy: {httpFrom: [{podSelector: {}}]}")...))
		pod := one[*appsv1.Deployment](t, other).Spec.Template.Labels
		require.Equal(t, []caller{neighbor}, admitted(t, slices.Concat(long, other), pod, "http"), helmName)
	}
}
