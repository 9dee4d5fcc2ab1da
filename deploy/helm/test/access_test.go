package test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// These are the peers of a NetworkPolicy rule, as JSON.
const (
	anybody               = `null`
	ownNamespace          = `[{"podSelector": {}}]`
	ownNamespaceAndOrders = `[{"podSelector": {}}, {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "orders"}}}]`
	ownNamespaceAndRange  = `[{"podSelector": {}}, {"ipBlock": {"cidr": "10.0.0.0/8"}}]`
	allNamespaces         = `[{"namespaceSelector": {}}]`
	allPodsAndAddresses   = `[{"namespaceSelector": {}}, {"ipBlock": {"cidr": "0.0.0.0/0"}}, {"ipBlock": {"cidr": "::/0"}}]`
)

// These values publish the API.
const (
	restIngress  = "ingress: {http: {enabled: true, hosts: [a.example]}}\n"
	grpcIngress  = "ingress: {grpc: {enabled: true, hosts: [a.example]}}\n"
	restRoute    = "gateway: {httpRoute: {enabled: true, parentRefs: [{name: a}]}}\n"
	grpcRoute    = "gateway: {grpcRoute: {enabled: true, parentRefs: [{name: a}]}}\n"
	nodePort     = "service: {type: NodePort}\n"
	loadBalancer = "service: {type: LoadBalancer}\n"
	sourceRanges = "service: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]}\n"
)

// requirePeers checks who may connect to the gRPC and REST ports of the release's Pods, and that the admin port stays open
// for Prometheus and "helm test".
func requirePeers(t *testing.T, objects []object, grpc, rest string) {
	t.Helper()
	podLabels := one[*appsv1.Deployment](t, objects).Spec.Template.Labels
	for port, want := range map[string]string{"grpc": grpc, "http": rest, "admin": anybody} {
		peers, isOpen := admittedPeers(t, objects, podLabels, port)
		if isOpen {
			peers = nil
		} else {
			require.NotEmpty(t, peers, port)
		}
		got, err := json.Marshal(peers)
		require.NoError(t, err)
		require.JSONEq(t, want, string(got), port)
	}
}

// plainWith returns the Helm flags for the smallest example values file, with more values on top.
func plainWith(t *testing.T, values ...string) []string {
	t.Helper()
	args := []string{"--values", valuesFiles(t)["plain"]}
	for _, more := range values {
		args = append(args, valuesArgs(t, more)...)
	}
	return args
}

func TestNetworkPolicyAdmitsStrangersOnlyWithAuthenticationOrAList(t *testing.T) {
	const certificates = "config: {tls: {enabled: true, client-auth: Required}}\nsecrets: {serverTLS: {name: a}, clientCA: {name: a}}"
	for name, c := range map[string]struct{ values, grpc, rest string }{
		"defaults":              {"", ownNamespace, ownNamespace},
		"only TLS":              {"config: {tls: {enabled: true, client-auth: 'off'}}\nsecrets: {serverTLS: {name: a}}", ownNamespace, ownNamespace},
		"blank token file":      {`config: {auth: {token-file: " "}}`, ownNamespace, ownNamespace},
		"list for REST":         {restIngress + "networkPolicy: {httpFrom: [{namespaceSelector: {}}]}", ownNamespace, allNamespaces},
		"list for gRPC":         {grpcRoute + "networkPolicy: {grpcFrom: [{namespaceSelector: {}}]}", allNamespaces, ownNamespace},
		"source ranges":         {sourceRanges, ownNamespaceAndRange, ownNamespaceAndRange},
		"tokens from a Secret":  {restIngress + "secrets: {tokens: {name: a}}", anybody, anybody},
		"tokens from a file":    {nodePort + "config: {auth: {token-file: /a}}", anybody, anybody},
		"issuer":                {sourceRanges + withIssuer + withPolicy, anybody, anybody},
		"client certificates":   {loadBalancer + certificates, anybody, anybody},
		"both tokens and peers": {"secrets: {tokens: {name: a}}\nnetworkPolicy: {httpFrom: [{podSelector: {}}]}", anybody, ownNamespace},
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				objects := decode(t, render(t, program, "release", plainWith(t, c.values)...))
				requirePeers(t, objects, c.grpc, c.rest)
			})
		}
	}
}

// The error must name the value that publishes the API, and end with a line of values that the chart then accepts.
func TestChartRefusesToPublishAnOpenAPIUntilTheUserAcceptsTheRisk(t *testing.T) {
	for name, c := range map[string]struct{ values, key, grpc, rest string }{
		"REST Ingress":               {restIngress, "ingress.http.enabled", ownNamespace, allPodsAndAddresses},
		"gRPC Ingress":               {grpcIngress, "ingress.grpc.enabled", allPodsAndAddresses, ownNamespace},
		"HTTPRoute":                  {restRoute, "gateway.httpRoute.enabled", ownNamespace, allPodsAndAddresses},
		"GRPCRoute":                  {grpcRoute, "gateway.grpcRoute.enabled", allPodsAndAddresses, ownNamespace},
		"NodePort":                   {nodePort, "service.type", allPodsAndAddresses, allPodsAndAddresses},
		"LoadBalancer":               {loadBalancer, "service.type", allPodsAndAddresses, allPodsAndAddresses},
		"no NetworkPolicy":           {restIngress + "networkPolicy: {enabled: false}", "ingress.http.enabled", ownNamespace, allPodsAndAddresses},
		"list for the other port":    {loadBalancer + "networkPolicy: {grpcFrom: [{podSelector: {}}]}", "service.type", ownNamespace, allPodsAndAddresses},
		"route beside source ranges": {sourceRanges + restRoute, "gateway.httpRoute.enabled", ownNamespaceAndRange, allPodsAndAddresses},
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				_, errs, err := helm(program, slices.Concat([]string{"template", "release", chart}, plainWith(t, c.values))...)
				require.Error(t, err)
				require.Contains(t, errs, "- "+c.key+": would publish the API without authentication")
				require.Contains(t, errs, "docs/kubernetes.md#publish-a-running-release")

				_, advice, found := strings.Cut(errs, "admit everybody, set ")
				require.True(t, found, errs)
				line, _, _ := strings.Cut(advice, "\n")
				objects := decode(t, render(t, program, "release", plainWith(t, c.values, line)...))
				requirePeers(t, objects, c.grpc, c.rest)
			})
		}
	}
}

func TestPublishingNeedsNoNetworkPolicyWithAuthenticationOrSourceRanges(t *testing.T) {
	for _, values := range []string{sourceRanges, restIngress + "secrets: {tokens: {name: a}}"} {
		objects := decode(t, render(t, helms["Helm 4"], "release", plainWith(t, values, "networkPolicy: {enabled: false}")...))
		require.Empty(t, all[*networkingv1.NetworkPolicy](objects))
	}
}

func TestChartAcceptsAnIssuerOnlyIfTheCallersAreNamed(t *testing.T) {
	policyFor := func(caller string) string {
		return strings.Replace(withPolicy, "jwt:system:serviceaccount:orders:*", caller, 1)
	}
	for name, c := range map[string]struct {
		values  string
		isNamed bool
	}{
		"nothing":                   {"", false},
		"token file":                {withTokens, false},
		"no subjects":               {"config: {auth: {oidc: {subjects: []}}}", false},
		"blank subjects":            {"config: {auth: {oidc: {subjects: ' '}}}", false},
		"policy for every caller":   {policyFor("*"), false},
		"policy for the token file": {withTokens + policyFor("token:*"), false},
		"subjects":                  {withSubjects, true},
		"subjects as a text":        {"config: {auth: {oidc: {subjects: 'a,b'}}}", true},
		"all subjects":              {"config: {auth: {oidc: {subjects: ['*']}}}", true},
		"policy for one namespace":  {withPolicy, true},
		"policy for every JWT":      {policyFor("jwt:*"), true},
		"own policy file":           {"config: {auth: {policy-file: /a}}", true},
		"client certificates":       {withCertificates, false},
		"certificates and a policy": {withCertificates + withPolicy, true},
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				args := plainWith(t, withIssuer, restIngress, c.values)
				if !c.isNamed {
					_, errs, err := helm(program, slices.Concat([]string{"template", "release", chart}, args)...)
					require.Error(t, err)
					require.Contains(t, errs, "- config.auth.oidc.issuer: no subject is named")
					args = append(args, valuesArgs(t, regexp.MustCompile(`config: \{auth: .*\]\}\}\}`).FindString(errs))...)
				}
				requirePeers(t, decode(t, render(t, program, "release", args...)), anybody, anybody)
			})
		}
	}
}

// With the externalTrafficPolicy Cluster, the Pods see a node's address instead of the caller's. So the Service must have
// Local exactly if the NetworkPolicy tells outside callers apart, unless the user has chosen otherwise.
func TestServiceKeepsTheCallersAddressesIfTheNetworkPolicyNeedsThem(t *testing.T) {
	const pods = "[{podSelector: {}}]"
	lists := func(grpc, rest string) string {
		return "networkPolicy: {grpcFrom: " + grpc + ", httpFrom: " + rest + "}"
	}
	policies := map[string]string{
		"default":     "",
		"disabled":    "networkPolicy: {enabled: false}",
		"Pods":        lists(pods, pods),
		"everybody":   lists(allPodsAndAddresses, allPodsAndAddresses),
		"REST range":  lists(pods, ownNamespaceAndRange),
		"gRPC range":  lists(ownNamespaceAndRange, "[]"),
		"exception":   lists(pods, "[{ipBlock: {cidr: 0.0.0.0/0, except: [192.0.2.0/24]}}]"),
		"extra range": "networkPolicy: {grpcFrom: " + pods + ", httpFrom: " + pods + ", extraIngress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]}",
	}
	for serviceName, service := range map[string]string{"ClusterIP": "", "NodePort": nodePort, "LoadBalancer": loadBalancer, "ranges": sourceRanges} {
		for policyName, policy := range policies {
			for loginName, login := range map[string]string{"no login": "", "tokens": withTokens} {
				t.Run(serviceName+"/"+policyName+"/"+loginName, func(t *testing.T) {
					t.Parallel()
					template := func(chosen string) (string, string, error) {
						args := plainWith(t, service, policy, login, "service: {externalTrafficPolicy: '"+chosen+"'}")
						return helm(helms["Helm 4"], slices.Concat([]string{"template", "release", chart}, args)...)
					}
					trafficPolicy := func(out string) string {
						return string(named[*corev1.Service](t, decode(t, out), "release-coordsvc").Spec.ExternalTrafficPolicy)
					}
					lacksList := login == "" && slices.Contains([]string{"default", "disabled", "gRPC range"}, policyName)
					out, errs, err := template("")
					if lacksList && (service == nodePort || service == loadBalancer) {
						require.Contains(t, errs, "would publish the API")
						return
					}
					require.NoError(t, err, errs)

					objects, want := decode(t, out), ""
					for _, port := range []string{"grpc", "http"} {
						got := admitted(t, objects, one[*appsv1.Deployment](t, objects).Spec.Template.Labels, port)
						if service != "" && slices.Contains(got, inRange) != slices.Contains(got, outOfRange) {
							want = "Local"
						}
					}
					require.Equal(t, want, trafficPolicy(out))

					for _, chosen := range []string{"Local", "Cluster"} {
						out, errs, err := template(chosen)
						if blocksRanges := chosen == "Cluster" && lacksList && want == "Local"; service == "" || blocksRanges {
							require.Contains(t, errs, "- service.externalTrafficPolicy: ")
							continue
						}
						require.NoError(t, err, errs)
						require.Equal(t, chosen, trafficPolicy(out))
					}
				})
			}
		}
	}
}

func TestOnlyExtraRulesThatRestrictAnAPIPortChangeTheTrafficPolicy(t *testing.T) {
	const pods = "networkPolicy: {grpcFrom: [{podSelector: {}}], httpFrom: [{podSelector: {}}]}"
	for name, c := range map[string]struct{ values, ports, want string }{
		"all ports":           {pods, "[]", "Local"},
		"all TCP ports":       {pods, "[{protocol: TCP}]", "Local"},
		"REST by name":        {pods, "[{port: admin}, {port: http}]", "Local"},
		"gRPC by number":      {pods, "[{port: 9090}]", "Local"},
		"range with REST":     {pods, "[{port: 8000, endPort: 8080}]", "Local"},
		"range between them":  {pods, "[{port: 8081, endPort: 9089}]", ""},
		"admin by name":       {pods, "[{port: admin}]", ""},
		"admin by number":     {pods, "[{port: 8081}]", ""},
		"UDP":                 {pods, "[{protocol: UDP, port: 8080}]", ""},
		"ports that are open": {withTokens, "[]", ""},
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				rule := "networkPolicy: {extraIngress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}], ports: " + c.ports + "}]}"
				objects := decode(t, render(t, program, "release", plainWith(t, nodePort, c.values, rule)...))
				require.EqualValues(t, c.want, named[*corev1.Service](t, objects, "release-coordsvc").Spec.ExternalTrafficPolicy)
			})
		}
	}
}

func TestSourceRangesForEverybodyWorkWithAnyTrafficPolicy(t *testing.T) {
	for _, chosen := range []string{"", "Local", "Cluster"} {
		values := "service: {type: LoadBalancer, loadBalancerSourceRanges: [0.0.0.0/0], externalTrafficPolicy: '" + chosen + "'}"
		for _, more := range []string{"", "networkPolicy: {extraIngress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]}"} {
			objects := decode(t, render(t, helms["Helm 4"], "release", plainWith(t, values, more)...))
			require.EqualValues(t, chosen, named[*corev1.Service](t, objects, "release-coordsvc").Spec.ExternalTrafficPolicy, more)
		}
	}
}

func TestPodServesUntilItsLoadBalancerHasStoppedUsingItsNode(t *testing.T) {
	const local = "service: {type: LoadBalancer, externalTrafficPolicy: Local}\n" + withTokens
	for name, c := range map[string]struct {
		values       string
		sleep, grace int64
		warns        bool
	}{
		"ClusterIP":              {"", 5, 50, false},
		"Cluster":                {loadBalancer + withTokens, 5, 50, false},
		"long grace with others": {"terminationGracePeriodSeconds: 300", 5, 300, false},
		"Local by the chart":     {sourceRanges, 65, 110, false},
		"Local by the user":      {local, 65, 110, false},
		"own sleep":              {local + "preStopSleepSeconds: 20", 20, 65, true},
		"no sleep":               {local + "preStopSleepSeconds: 0", 0, 45, true},
		"long grace":             {local + "terminationGracePeriodSeconds: 300", 65, 300, false},
		"short grace":            {local + "terminationGracePeriodSeconds: 60", 15, 60, true},
		"shortest grace":         {local + "terminationGracePeriodSeconds: 11", 5, 11, true},
		"long drain":             {local + "terminationGracePeriodSeconds: 120\nconfig: {shutdown: {drain-timeout: 90s}}", 20, 120, true},
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				spec := pod(t, decode(t, render(t, program, "release", plainWith(t, c.values)...)))
				var sleep int64
				if lifecycle := spec.Containers[0].Lifecycle; lifecycle != nil {
					sleep = lifecycle.PreStop.Sleep.Seconds
				}
				require.Equal(t, c.sleep, sleep)
				require.Equal(t, c.grace, *spec.TerminationGracePeriodSeconds)
				require.Equal(t, c.warns, strings.Contains(notes(t, plainWith(t, c.values)...), "a stopping Pod serves for only"))
			})
		}
	}
}

func TestInstallNotesPrintTheValuesThatAdmitAnotherNamespace(t *testing.T) {
	text := notes(t, plainWith(t)...)
	require.Contains(t, text, "opens gRPC and REST only to the namespace kafka-tools.")
	objects := decode(t, render(t, helms["Helm 4"], "release", plainWith(t, suggestedValues.FindString(text))...))
	requirePeers(t, objects, ownNamespaceAndOrders, ownNamespaceAndOrders)

	text = notes(t, plainWith(t, "networkPolicy: {httpFrom: [{namespaceSelector: {}}]}")...)
	require.Contains(t, text, "opens gRPC only to")
	require.NotContains(t, text, "httpFrom", "the suggested values would replace the user's list")

	for _, values := range []string{"secrets: {tokens: {name: a}}", "networkPolicy: {enabled: false}"} {
		require.NotContains(t, notes(t, plainWith(t, values)...), "only to the namespace")
	}
}

// Without authentication, coordsvc listens only on loopback unless it knows that it runs in a container. The chart must
// tell it so, because an image that users build themselves may not.
func TestAPIListensOnThePodsAddressWithAnyImage(t *testing.T) {
	for values, want := range map[string]string{
		"":                                 ":9090",
		"config: {grpc: null}":             ":9090",
		"config: {grpc: {address: null}}":  ":9090",
		"config: {grpc: {address: 50051}}": ":50051",
		`config: {grpc: {address: ":88"}}`: ":88",
		`{config: {grpc: {address: "127.0.0.1:9090"}}, extraContainers: [{name: proxy, image: a}]}`: "127.0.0.1:9090",
	} {
		objects := decode(t, render(t, helms["Helm 4"], "release", plainWith(t, values)...))
		loaded := settingsOf(t, objects, one[*appsv1.Deployment](t, objects))
		require.Equal(t, want, loaded.GRPC.Address, values)
		require.Equal(t, ":8080", loaded.HTTP.Address, values)
		require.True(t, loaded.InImage(), values)
	}
}

// coordsvc tells a setting that is false or empty from one that is missing. kafka.tls.enabled: false allows a password
// without TLS, and an emptied access setting stops the service. So the chart must neither add nor drop such settings.
func TestChartPassesOnSettingsThatAcceptARiskOrAreEmptied(t *testing.T) {
	const login = "sasl: {mechanism: PLAIN, username: a, password-file: /a}"
	for name, settings := range map[string]string{
		"nothing about TLS":   `kafka: {brokers: [a:1], ` + login + `}`,
		"TLS is off":          `kafka: {brokers: [a:1], tls: {enabled: false}, ` + login + `}`,
		"protocol prefix":     `kafka: {brokers: ["SASL_PLAINTEXT://a:1"], ` + login + `}`,
		"TLS of one cluster":  `kafka: {brokers: [a:1], tls: {enabled: true}}, clusters: {eu: {brokers: [b:1], tls: {enabled: false}, ` + login + `}}`,
		"empty access values": `kafka: {brokers: [a:1]}, auth: {token-file: "", policy-file: "", oidc: {issuer: ""}}`,
		"blank access values": `kafka: {brokers: [a:1]}, auth: {token-file: null, policy-file: null, allowed-subjects: null, oidc: {issuer: null}}`,
	} {
		for helmName, program := range helms {
			t.Run(name+"/"+helmName, func(t *testing.T) {
				t.Parallel()
				objects := decode(t, render(t, program, "release", valuesArgs(t, "config: {"+settings+"}")...))
				var want, got map[string]any
				require.NoError(t, yaml.Unmarshal([]byte("{"+settings+"}"), &want))
				require.NoError(t, yaml.Unmarshal([]byte(one[*corev1.ConfigMap](t, objects).Data["coordsvc.yaml"]), &got))
				for _, section := range []string{"kafka", "clusters", "auth"} {
					require.Equal(t, want[section], got[section], section)
				}
			})
		}
	}
}
