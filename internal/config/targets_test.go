package config

import (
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
	file                                   mention
	fileNamedBy                            Source
}

func (c *combination) String() string {
	flags := strings.Fields(c.deciding.flag + " " + c.clusterFlag.flag + " " + c.commandConfig.flag)
	return fmt.Sprintf("flags %s, variables %s, file %q named by %s", flags, c.environ(), c.file.file, c.fileNamedBy)
}

func (c *combination) environ() []string {
	return strings.Fields(c.server.variable + " " + c.brokers.variable + " " + c.cluster.variable + " " + c.propertiesIn.variable)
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

	line := c.commandConfig.flag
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
	return "brokers " + strings.ToLower(cluster.Kafka.Brokers[0][:1]), name, nil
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
		selectsTwoNames := c.fileNamedBy == SourceFlag && c.cluster.name == "b" && c.file.name == "a" && !strings.Contains(c.file.file, "server")

		place, _, err := l.choose(&c)
		if isService && selectsTwoNames { // --server doesn't say which of the service's clusters is meant
			require.ErrorContains(t, err, "choose with --cluster", &c)
			c.clusterFlag.flag = "--cluster=a"
			place, _, err = l.choose(&c)
		}
		require.NoError(t, err, &c)
		require.Equal(t, c.deciding.places[0], place, &c)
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
