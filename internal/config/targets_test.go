package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// The tests in this file try all combinations of the sources that can name a target. There are two clusters, a and b. Each
// has the brokers NAME:1 and the service http://NAME. A place is "brokers a", "service b" or "name a".
// Behind a tunnel, both clusters have the brokers k:1, and only the proxy or the address map tells them apart.

// A mention is one way for a source to name a target, or to name none.
type mention struct {
	flag, variable, file string
	places               []string // what the source agrees with, or nil if it names no service and no brokers
	name                 string   // the cluster that the source selects by name
}

// A combination has one mention for each source.
type combination struct {
	deciding, clusterFlag, commandConfig   mention
	server, brokers, cluster, propertiesIn mention // the variables
	routeFlag, route                       mention // the flag and the variable for the proxy or the address map
	file                                   mention
	fileNamedBy                            Source
}

func (c *combination) String() string {
	flags := strings.Fields(c.deciding.flag + " " + c.clusterFlag.flag + " " + c.commandConfig.flag + " " + c.routeFlag.flag)
	return fmt.Sprintf("flags %s, variables %s, file %q named by %s", flags, c.environ(), c.file.file, c.fileNamedBy)
}

func (c *combination) environ() []string {
	return strings.Fields(c.server.variable + " " + c.brokers.variable + " " + c.cluster.variable + " " + c.propertiesIn.variable + " " + c.route.variable)
}

// binding returns the sources that must agree. A flag replaces the variable of the same setting.
func (c *combination) binding() []mention {
	properties := c.propertiesIn
	if c.commandConfig.flag != "" {
		properties = c.commandConfig
	}
	sources := []mention{c.server, c.brokers, c.cluster, properties}
	if c.fileNamedBy != SourceFile {
		sources = append(sources, c.file)
	}
	return sources
}

// vary returns each combination with each of the choices in one field.
func vary[T any](all []combination, field func(*combination) *T, choices ...T) (varied []combination) {
	for _, c := range all {
		for _, choice := range choices {
			*field(&c) = choice
			varied = append(varied, c)
		}
	}
	return varied
}

const twoClusters = "clusters: {a: {brokers: 'a:1'}, b: {brokers: 'b:1'}}\n"

// allCombinations writes the files into the working directory. Where the two clusters are interchangeable, it leaves one out.
func allCombinations(t *testing.T) []combination {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	writeAt(t, "a", "bootstrap.servers=PLAINTEXT://A:1,a:2")
	writeAt(t, "b", "bootstrap.servers=b:1")
	writeAt(t, "login", "client.id=ops")
	brokersA, brokersB := []string{"brokers a"}, []string{"brokers b"}

	all := vary(make([]combination, 1), func(c *combination) *mention { return &c.file },
		mention{file: "kafka: {client-id: ops}"},
		mention{file: "kafka: {brokers: 'a:1'}", places: brokersA},
		mention{file: "kafka: {properties-file: " + filepath.Join(dir, "a") + "}", places: brokersA},
		mention{file: "kafka: {brokers: 'b:1'}\nclusters: {a: {brokers: 'a:1'}}\ncluster: a", places: []string{"brokers a", "brokers b"}, name: "a"},
		mention{file: "server: http://a/", places: []string{"service a"}},
		mention{file: "server: http://a\ncluster: a", places: []string{"service a"}, name: "a"},
		mention{file: "server: http://a\nkafka: {brokers: 'a:1'}", places: []string{"service a", "brokers a"}},
		mention{file: "clusters: {a: {brokers: 'a:1'}}", places: brokersA},
		mention{file: twoClusters + "cluster: a", places: []string{"brokers a", "brokers b"}, name: "a"})
	all = vary(all, func(c *combination) *Source { return &c.fileNamedBy }, SourceFlag, SourceEnv, SourceFile)
	all = vary(all, func(c *combination) *mention { return &c.server }, mention{},
		mention{variable: "COORDSVC_SERVER=http://a", places: []string{"service a"}},
		mention{variable: "COORDSVC_SERVER=http://b", places: []string{"service b"}})
	all = vary(all, func(c *combination) *mention { return &c.brokers }, mention{},
		mention{variable: "COORDSVC_KAFKA_BROKERS=a:1", places: brokersA},
		mention{variable: "COORDSVC_KAFKA_BROKERS=b:1", places: brokersB})
	all = vary(all, func(c *combination) *mention { return &c.cluster }, mention{},
		mention{variable: "COORDSVC_CLUSTER=A", name: "a"},
		mention{variable: "COORDSVC_CLUSTER=b", name: "b"})
	all = vary(all, func(c *combination) *mention { return &c.propertiesIn }, mention{},
		mention{variable: "COORDSVC_KAFKA_PROPERTIES_FILE=login"},
		mention{variable: "COORDSVC_KAFKA_PROPERTIES_FILE=a", places: brokersA},
		mention{variable: "COORDSVC_KAFKA_PROPERTIES_FILE=b", places: brokersB})
	return vary(all, func(c *combination) *mention { return &c.commandConfig }, mention{},
		mention{flag: "--command-config=login"},
		mention{flag: "--command-config=a", places: brokersA},
		mention{flag: "--command-config=b", places: brokersB})
}

// tunnelCombinations returns the combinations in which only the route tells the clusters apart. setting is proxy or
// address-map, and prefix precedes the host:port in its value.
func tunnelCombinations(t *testing.T, setting, prefix string) []combination {
	t.Helper()
	t.Chdir(t.TempDir())
	writeAt(t, "k", "bootstrap.servers=k:1")
	brokersA, brokersB := []string{"brokers a"}, []string{"brokers b"}
	fill := strings.NewReplacer("$a", setting+": '"+prefix+"a:1'", "$b", setting+": '"+prefix+"b:1'", "$k", "brokers: 'k:1'").Replace
	route := find(table, "kafka."+setting)

	all := vary(make([]combination, 1), func(c *combination) *mention { return &c.file },
		mention{file: fill("kafka: {$k}")},
		mention{file: fill("kafka: {$k, proxy: ''}")}, // as the chart writes it beside configFrom.kafkaProxy
		mention{file: fill("kafka: {$k, $a}"), places: brokersA},
		mention{file: fill("kafka: {$a}\nclusters: {a: {$k}}"), places: brokersA},
		mention{file: fill("clusters: {a: {$k, $a}}"), places: brokersA},
		mention{file: fill("clusters: {a: {$k, $a}, b: {$k, $b}}\ncluster: a"), places: brokersA, name: "a"},
		mention{file: fill("kafka: {$a}\nclusters: {a: {$k}, b: {$k, $b}}\ncluster: a"), places: brokersA, name: "a"},
		mention{file: fill("kafka: {$k, $b}\nclusters: {a: {$k, $a}}\ncluster: a"), places: brokersA, name: "a"})
	all = vary(all, func(c *combination) *Source { return &c.fileNamedBy }, SourceFlag, SourceEnv, SourceFile)
	all = vary(all, func(c *combination) *mention { return &c.brokers }, mention{}, mention{variable: "COORDSVC_KAFKA_BROKERS=k:1"})
	all = vary(all, func(c *combination) *mention { return &c.commandConfig }, mention{}, mention{flag: "--command-config=k"})
	all = vary(all, func(c *combination) *mention { return &c.cluster }, mention{},
		mention{variable: "COORDSVC_CLUSTER=A", name: "a"},
		mention{variable: "COORDSVC_CLUSTER=b", name: "b"})
	all = vary(all, func(c *combination) *mention { return &c.clusterFlag }, mention{}, mention{flag: "--cluster=a"})
	all = vary(all, func(c *combination) *mention { return &c.routeFlag }, mention{}, mention{flag: "--" + route.Flag() + "=" + prefix + "c:1"})
	return vary(all, func(c *combination) *mention { return &c.route }, mention{},
		mention{variable: route.Env() + "="},
		mention{variable: route.Env() + "=" + prefix + "A:1", places: brokersA},
		mention{variable: route.Env() + "=" + prefix + "b:1", places: brokersB})
}

// sample returns every seventh combination, or all of them in a full run. No source has a multiple of seven choices, so
// each choice occurs.
func sample(all []combination) (some []combination) {
	for part := range slices.Chunk(all, testenv.Size(7, 1)) {
		some = append(some, part[0])
	}
	return some
}

// A loader loads combinations. It writes each file and parses each command line only once.
type loader struct {
	t     *testing.T
	homes map[string]string
	flags map[string]*Flags
}

func newLoader(t *testing.T) *loader {
	t.Helper()
	return &loader{t: t, homes: make(map[string]string), flags: make(map[string]*Flags)}
}

func (l *loader) sources(c *combination) Sources {
	if l.homes[c.file.file] == "" {
		l.homes[c.file.file] = l.t.TempDir()
		writeAt(l.t, filepath.Join(l.homes[c.file.file], "coordsvc", "config.yaml"), c.file.file)
	}
	home := l.homes[c.file.file]

	sources := Sources{Environ: append(c.environ(), "XDG_CONFIG_HOME="+home), TerminalFlags: make(map[string]string)}
	switch path := filepath.Join(home, "coordsvc", "config.yaml"); c.fileNamedBy {
	case SourceFlag:
		sources.File = path
	case SourceEnv:
		sources.Environ = append(sources.Environ, ConfigEnv+"="+path)
	case SourceDefault, SourceProperties, SourceFile:
	}

	line := c.commandConfig.flag + " " + c.routeFlag.flag
	for flag := range strings.FieldsSeq(c.deciding.flag + " " + c.clusterFlag.flag) {
		if name, value, _ := strings.Cut(flag[2:], "="); find(terminalTable, name) != nil {
			sources.TerminalFlags[name] = value
		} else {
			line += " " + flag
		}
	}
	if l.flags[line] == nil {
		l.flags[line] = parseFlags(l.t, strings.Fields(line)...)
	}
	sources.Flags = l.flags[line]
	return sources
}

// choose returns the place that a command would use, or "" if there is none, and the name of the cluster there.
func (l *loader) choose(c *combination) (place, name string, err error) {
	sources := l.sources(c)
	sources.Personal = true
	sources.OneCluster = true
	loaded, err := Load(sources)
	require.NoError(l.t, err, c)

	terminal, err := loaded.Terminal()
	if err != nil {
		return "", "", err
	}
	name = strings.ToLower(terminal.Cluster.Value)
	if terminal.Server.Value != "" {
		return "service " + strings.Trim(strings.TrimPrefix(terminal.Server.Value, "http:"), "/"), name, nil
	}
	cluster, _ := loaded.Select(name)
	if cluster == nil || cluster.Cluster != "" && c.commandConfig.flag != "" { // the commands refuse that flag for a named cluster
		return "", name, nil
	}
	return placeOf(cluster), name, nil
}

// placeOf returns the place of the first host that a command would dial for the cluster.
func placeOf(cluster *Loaded) string {
	dialed := cluster.Kafka.Brokers[0]
	dialed = cmp.Or(cluster.Kafka.Targets()[dialed], dialed)
	if proxy := cluster.Kafka.ProxyURL(); proxy != nil {
		dialed = proxy.Host
	}
	return "brokers " + strings.ToLower(dialed[:1])
}

// agrees reports whether the source has nothing against a place and the name of a cluster there.
func (m mention) agrees(place, name string) bool {
	if m.places != nil && !slices.Contains(m.places, place) {
		return false
	}
	return m.name == "" || m.name == name || name == "" && place == "brokers "+m.name
}

func TestCommandNeverUsesATargetThatASourceContradicts(t *testing.T) {
	l := newLoader(t)
	refused := 0
	for _, c := range allCombinations(t) {
		place, name, err := l.choose(&c)
		if err != nil {
			require.Regexp(t, `^\w+ \S+: points to another cluster or service than \w+ \S+; .*--kafka-brokers`, err.Error(), &c)
			refused++
		}
		for _, source := range c.binding() {
			require.True(t, place == "" || source.agrees(place, name), "uses %s %s with %s", place, name, &c)
		}
	}
	require.NotZero(t, refused)
}

func TestCommandWorksIfTheSourcesAgree(t *testing.T) {
	l := newLoader(t)
	for _, c := range allCombinations(t) {
		sources := c.binding()
		if c.fileNamedBy == SourceFile && c.server.variable+c.brokers.variable == "" {
			sources = append(sources, c.file) // no variable overrides the personal file
		}
		places := []string{"brokers a", "brokers b"}
		if c.commandConfig.flag == "" {
			places = append(places, "service a", "service b")
		}

		for _, want := range places {
			isNamed := slices.ContainsFunc(sources[:4], func(m mention) bool { return slices.Contains(m.places, want) })
			isDisputed := slices.ContainsFunc(sources, func(m mention) bool { return !m.agrees(want, "") || m.name != "" })
			if isNamed && !isDisputed {
				place, _, err := l.choose(&c)
				require.NoError(t, err, &c)
				require.Equal(t, want, place, &c)
			}
		}
	}
}

func TestCommandTakesTheRouteOfTheNamedFile(t *testing.T) {
	for setting, prefix := range map[string]string{"proxy": "", "address-map": "k:1="} {
		l := newLoader(t)
		for _, c := range sample(tunnelCombinations(t, setting, prefix)) {
			place, _, err := l.choose(&c)

			hasFlag := c.routeFlag.flag != ""
			isBound := c.fileNamedBy != SourceFile && c.file.places != nil
			switch {
			case place == "":
			case hasFlag:
				require.Equal(t, "brokers c", place, &c)
			case isBound:
				require.Equal(t, "brokers a", place, &c)
			case c.file.places == nil && c.route.places != nil:
				require.Equal(t, c.route.places[0], place, &c)
			}

			// Brokers from another source, or a second name, can be a conflict of their own.
			mayConflict := c.brokers.variable+c.commandConfig.flag != "" || c.cluster.name == "b"
			hasOwnRoute := strings.Contains(c.file.file, "clusters: {a: {brokers: 'k:1', ")
			isReplaced := isBound && !hasFlag && !hasOwnRoute && !c.route.agrees("brokers a", "")
			if !mayConflict && !isReplaced {
				require.NoError(t, err, &c)
			}

			if c.fileNamedBy != SourceFile {
				sources := l.sources(&c)
				sources.Listens = true
				_, err = Load(sources)
				require.NoError(t, err, "serve with %s", &c)
			}
		}
	}
}

func TestVariableMayRepeatOrExtendTheRouteOfTheNamedFile(t *testing.T) {
	const proxy, addresses = "COORDSVC_KAFKA_PROXY=", "COORDSVC_KAFKA_ADDRESS_MAP="
	file := writeFile(t, "kafka: {brokers: 'k:1', proxy: 'bastion:1080', address-map: ['k:1=a:1', 'k:2=a:2']}")

	for variable, isAccepted := range map[string]bool{
		proxy + "socks5h://Bastion:1080/":         true,
		proxy + "socks5://me:secret@bastion:1080": true,
		proxy + "socks5://me:secret@bastion:1081": false,
		addresses + "K:2 = A:2, k:1=a:1":          true,
		addresses + `["k:1=a:1", "k:2=a:2"]`:      true,
		addresses + "k:1=a:1,k:2=a:2,k:3=a:3":     true,
		addresses + "k:1=a:1":                     false,
		addresses + "k:1=a:2,k:2=a:1":             false,
	} {
		loaded, err := Load(Sources{File: file, Environ: []string{variable}})
		require.NoError(t, err, variable)

		_, err = loaded.Terminal()
		require.Equal(t, isAccepted, err == nil, "%s: %v", variable, err)
		require.NotContains(t, fmt.Sprint(err), "secret")
	}
}

func TestAnotherServerKeepsOnlyTheClusterOfANamedFile(t *testing.T) {
	l := newLoader(t)
	file := mention{file: "{server: 'https://a', cluster: a, token: secret, ca-file: ca, cert-file: cert, key-file: key, allow-plain-token: true}"}

	for namedBy, want := range map[Source]string{SourceFlag: "a", SourceEnv: "a", SourceFile: ""} {
		sources := l.sources(&combination{file: file, fileNamedBy: namedBy, deciding: mention{flag: "--server=http://localhost:1"}})
		sources.Personal = true
		loaded, err := Load(sources)
		require.NoError(t, err)

		got, err := loaded.Terminal()
		require.NoError(t, err)
		require.Equal(t, want, got.Cluster.Value, namedBy)
		require.Equal(t, &Terminal{Server: got.Server, Cluster: got.Cluster}, got, namedBy)
	}
}

func TestErrorDoesNotOfferAServiceBesideTheFlagForAPropertiesFile(t *testing.T) {
	l := newLoader(t)
	refused := 0
	for _, c := range sample(allCombinations(t)) {
		if _, _, err := l.choose(&c); err != nil && c.commandConfig.flag != "" {
			require.NotContains(t, err.Error(), "or --server", &c)
			refused++
		}
	}
	require.NotZero(t, refused)
}

func TestFlagDecidesTheTarget(t *testing.T) {
	l := newLoader(t)
	all := vary(allCombinations(t), func(c *combination) *mention { return &c.deciding },
		mention{flag: "--kafka-brokers=c:1", places: []string{"brokers c"}},
		mention{flag: "--server=http://c", places: []string{"service c"}})
	for _, c := range sample(all) {
		isService := c.deciding.places[0] == "service c"
		if c.fileNamedBy == SourceEnv || isService && c.commandConfig.flag != "" {
			continue // these add nothing, or contradict the flag on the command line
		}
		selectsTwoNames := c.fileNamedBy == SourceFlag && c.cluster.name == "b" && c.file.name == "a"

		place, name, err := l.choose(&c)
		if isService && selectsTwoNames { // --server doesn't say which of the service's clusters is meant
			require.ErrorContains(t, err, "choose with --cluster", &c)
			c.clusterFlag.flag = "--cluster=a"
			place, name, err = l.choose(&c)
		}
		require.NoError(t, err, &c)
		require.Equal(t, c.deciding.places[0], place, &c)
		if isService && c.fileNamedBy == SourceFlag && c.file.name != "" {
			require.Equal(t, c.file.name, name, &c)
		}
	}
}

func TestClusterFlagSelectsOnlyTheCluster(t *testing.T) {
	l := newLoader(t)
	for _, c := range sample(allCombinations(t)) {
		if c.commandConfig.flag != "" {
			continue // the commands refuse that flag for a named cluster
		}
		c.clusterFlag.flag = "--cluster=b"
		place, name, err := l.choose(&c)

		onlyServer := c.server.variable != "" && c.brokers.places == nil && c.propertiesIn.places == nil && c.fileNamedBy == SourceFile
		require.True(t, err == nil || !onlyServer, "%s: %v", &c, err)
		require.True(t, err != nil || name == "b", &c)
		for _, source := range c.binding() {
			source.name = ""
			require.True(t, !strings.HasPrefix(place, "service") || source.agrees(place, name), "uses %s with %s", place, &c)
		}
	}
}

func TestServiceRefusesOnlyToSendTheLoginOfAFlagToTheBrokersOfAVariable(t *testing.T) {
	l := newLoader(t)
	for _, c := range sample(allCombinations(t)) {
		if c.fileNamedBy == SourceFile {
			continue // the service has no personal file
		}
		fromVariables := c.brokers.places
		for _, cluster := range []string{"a", "b"} {
			isUnnamed := strings.Contains(c.file.file, "kafka: {brokers: '"+cluster) && c.brokers.places == nil
			isNamed := strings.Contains(c.file.file, cluster+": {brokers: '"+cluster) && strings.Contains(c.file.file, "clusters")
			if c.fileNamedBy == SourceEnv && (isUnnamed || isNamed) {
				fromVariables = append(slices.Clip(fromVariables), "brokers "+cluster)
			}
		}
		sources := l.sources(&c)
		sources.Listens = true

		loaded, err := Load(sources)
		if slices.ContainsFunc(fromVariables, func(place string) bool { return !c.commandConfig.agrees(place, "") }) {
			require.ErrorContains(t, err, "points to another cluster or service than file "+strings.TrimPrefix(c.commandConfig.flag, "--command-config="), &c)
			continue
		}
		require.NoError(t, err, &c)
		if c.brokers.places != nil {
			require.Equal(t, SourceEnv, loaded.Origin(brokersSetting).Source, &c)
		}
	}
}

func TestOnlyAFlagReplacesAPropertiesFileThatCannotBeRead(t *testing.T) {
	file := writeFile(t, "kafka: {properties-file: /run/credentials/missing.properties}")
	other := testenv.File(t, "other.properties", "bootstrap.servers=b:1")

	loaded, err := Load(Sources{File: file, Environ: []string{"COORDSVC_KAFKA_PROPERTIES_FILE=" + other}})
	require.NoError(t, err)
	_, err = loaded.Terminal()
	require.ErrorContains(t, err, file)

	loaded, err = Load(Sources{File: file, Flags: parseFlags(t, "--command-config="+other)})
	require.NoError(t, err)
	_, err = loaded.Terminal()
	require.NoError(t, err)
}
