package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/coordsvc/coordsvc/internal/files/plainyaml"
	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// This file reads the section clusters of the settings file: more Kafka clusters, each with a name. Each one
// has the settings of the section kafka, and takes those from there that it does not set itself.

const (
	clustersSection = "clusters"
	brokersSetting  = "kafka.brokers"
)

// clusterName matches the names that need no quotes in a URL, a metric, YAML or a shell.
var clusterName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// namedCluster is what the file says about one cluster. The values have the paths of the section kafka.
type namedCluster struct {
	name   string
	origin Origin
	values []located
	wrong  bool // there are mistakes in its values
}

// sets reports whether the cluster sets a setting itself.
func (c namedCluster) sets(path string) bool {
	return slices.ContainsFunc(c.values, func(v located) bool { return v.path == path })
}

// clusters reads the section clusters.
func (r *fileReader) clusters(node ast.Node) {
	node = plainyaml.WithoutComment(node)
	if _, empty := node.(*ast.NullNode); empty || node == nil {
		return
	}
	pairs, ok := plainyaml.Pairs(node)
	if !ok {
		r.mistake(clustersSection, plainyaml.Line(node), "must map each cluster's name to its settings: write the name, and indent settings such as brokers: below it")
		return
	}
	for _, pair := range pairs {
		r.cluster(pair)
	}
}

func (r *fileReader) cluster(pair *ast.MappingValueNode) {
	line := plainyaml.Line(pair.Key)
	name, ok := plainyaml.KeyText(pair.Key)
	if ok && !redact.IsName(name) && !isGroup(pair.Value) {
		r.mistake(clustersSection, line, keyNotShown)
		return
	}
	if !ok || !clusterName.MatchString(name) || strings.EqualFold(name, "null") { // which YAML reads as nothing
		r.mistake(clustersSection, line, "%q cannot be the name of a cluster, because it is part of URLs and metrics; "+
			"use up to 63 letters, digits, -, _ and dots, and begin with a letter or a digit", redact.Text(name))
		return
	}
	for _, earlier := range r.named {
		if strings.EqualFold(earlier.name, name) {
			r.mistake(clustersSection+"."+name, line, "there is already a cluster %s (%s), and names are case-insensitive", earlier.name, earlier.origin)
			return
		}
	}
	own := &fileReader{table: kafkaSettings(r.table), file: r.file, folder: r.folder}
	own.section("kafka", pair.Value)
	for _, mistake := range own.mistakes {
		r.mistakes = append(r.mistakes, inCluster(name, mistake))
	}
	r.named = append(r.named, namedCluster{name: name, origin: r.origin(line), values: own.values, wrong: own.mistakes != nil})
}

// kafkaSettings returns the settings that each cluster has.
func kafkaSettings(table []*Setting) []*Setting {
	return slices.DeleteFunc(slices.Clone(table), func(s *Setting) bool { return s.Section() != "kafka" })
}

// inCluster makes an error name the settings of a cluster: clusters.NAME.tls.ca-file in place of kafka.tls.ca-file.
func inCluster(name string, err error) error {
	var mistake *Error
	if !errors.As(err, &mistake) || name == "" {
		return err
	}
	renamed := *mistake
	renamed.Setting = pathIn(name, mistake.Setting)
	renamed.Reason = textIn(name, mistake.Reason)
	return &renamed
}

// textIn makes a text name the settings of a cluster.
func textIn(cluster, text string) string {
	return renamePaths(text, func(path string) string { return pathIn(cluster, path) })
}

// renamePaths replaces each path of the section kafka in a text.
func renamePaths(text string, rename func(path string) string) string {
	var named strings.Builder
	done := 0
	for _, at := range kafkaPaths.FindAllStringIndex(text, -1) {
		if start, end := at[0], at[1]; !strings.ContainsAny(text[max(0, start-1):start], ".-/@") && !restOfAddress.MatchString(text[end:]) {
			named.WriteString(text[done:start] + rename(text[start:end]))
			done = end
		}
	}
	return named.String() + text[done:]
}

// restOfAddress matches the text after a path if the path is a part of an address, as in kafka.proxy.example:9092.
var restOfAddress = regexp.MustCompile(`^([.-]\w|:\d)`)

// OwnNames makes a text name the settings of this cluster: clusters.NAME.tls.ca-file in place of kafka.tls.ca-file.
// It returns its own results unchanged.
func (l *Loaded) OwnNames(text string) string { return textIn(l.Cluster, text) }

// pathIn returns the path of a Kafka setting in a cluster.
func pathIn(cluster, path string) string {
	rest, ok := strings.CutPrefix(path, "kafka")
	if !ok || cluster == "" || rest != "" && rest[0] != '.' {
		return path
	}
	return clustersSection + "." + cluster + rest
}

// kafkaPaths matches the paths of the section kafka in a text.
var kafkaPaths = func() *regexp.Regexp {
	var paths []string
	for _, s := range kafkaSettings(table) {
		paths = append(paths, regexp.QuoteMeta(s.Path))
	}
	slices.SortFunc(paths, func(a, b string) int { return len(b) - len(a) }) // kafka.sasl.password-file before kafka.sasl.password
	return regexp.MustCompile(`\b(` + strings.Join(paths, "|") + `)\b|\bkafka(\.[a-z]+)+\.\*`)
}()

// replaces lists settings that a cluster does not take from the section kafka if it sets another one itself. Otherwise
// the password of one user could go to a broker with the name of another.
var replaces = map[string][]string{
	"kafka.sasl.username":                 {"kafka.sasl.password", "kafka.sasl.password-file"},
	"kafka.sasl.password":                 {"kafka.sasl.password-file"},
	"kafka.sasl.password-file":            {"kafka.sasl.password"},
	"kafka.sasl.oauth.client-id":          {"kafka.sasl.oauth.client-secret", "kafka.sasl.oauth.client-secret-file", oauthAssertion, oauthUsername, oauthPassword, oauthRefreshToken},
	"kafka.sasl.oauth.client-secret":      {"kafka.sasl.oauth.client-secret-file", oauthAssertion},
	"kafka.sasl.oauth.client-secret-file": {"kafka.sasl.oauth.client-secret", oauthAssertion},
	oauthAssertion:                        {"kafka.sasl.oauth.client-secret", "kafka.sasl.oauth.client-secret-file"},
	oauthUsername:                         {oauthPassword, oauthRefreshToken},
	oauthRefreshToken:                     {oauthUsername, oauthPassword},
	awsKeyID:                              {awsSecretKey, awsSessionToken},
	"kafka.sasl.aws.profile":              {awsKeyID, awsSecretKey, awsSessionToken},
	"kafka.sasl.oauth.token-endpoint-url": {"kafka.sasl.token-file"},
	"kafka.sasl.token-file":               {"kafka.sasl.oauth.token-endpoint-url"},
	kerberosKeytab:                        {kerberosPrincipal, kerberosUseKeytab, kerberosCache, kerberosUseCache},
	kerberosUseKeytab:                     {kerberosKeytab},
	kerberosCache:                         {kerberosPrincipal, kerberosKeytab, kerberosUseKeytab, kerberosUseCache},
	kerberosUseCache:                      {kerberosCache},
	jaasFile:                              {kerberosPrincipal, kerberosKeytab, kerberosUseKeytab, kerberosCache, kerberosUseCache},
	"kafka.tls.cert-file":                 {"kafka.tls.key-file"},
	"kafka.tls.key-file":                  {"kafka.tls.cert-file"},
	propertiesFile:                        tlsAndSASL(), // a client's file without TLS or a login means none
}

// tlsAndSASL returns the settings of TLS and SASL.
func tlsAndSASL() []string {
	var paths []string
	for _, s := range table {
		if strings.HasPrefix(s.Path, "kafka.tls.") || strings.HasPrefix(s.Path, "kafka.sasl.") {
			paths = append(paths, s.Path)
		}
	}
	return paths
}

// withCluster returns the settings of a named cluster: a copy of l with other values in the section kafka. Flags
// override the file here, too, except those that choose a cluster.
func (l *Loaded) withCluster(c *namedCluster, flags []located) (*Loaded, []error) {
	cluster := *l
	cluster.Cluster, cluster.Warnings, cluster.named, cluster.unnamed = c.name, nil, nil, l
	cluster.origins, cluster.shown, cluster.own = maps.Clone(l.origins), maps.Clone(l.shown), make(map[string][]located)
	for _, v := range slices.Concat(c.values, flags) {
		if v.origin.Source != SourceFlag || v.path != brokersSetting && v.path != propertiesFile {
			cluster.own[v.path] = append(cluster.own[v.path], v)
		}
	}
	mistakes := cluster.addProperties(cluster.own, nil)
	for _, s := range kafkaSettings(l.table) {
		mistakes = append(mistakes, cluster.adopt(s, cluster.own)...)
	}
	cluster.mustReset(brokersSetting)
	for path, others := range replaces {
		if cluster.own[path] != nil {
			cluster.mustReset(others...)
		}
	}
	for _, s := range kafkaSettings(l.table) {
		if given := cluster.own[s.Path]; given != nil {
			mistakes = append(mistakes, cluster.settle(s, given)...)
		}
	}
	if cluster.own[brokersSetting] == nil && len(mistakes) == 0 && !c.wrong {
		mistakes = append(mistakes, &Error{Setting: brokersSetting, Origin: c.origin, Reason: "must be set, for example " + find(l.table, brokersSetting).Example})
	}
	for i, err := range mistakes {
		mistakes[i] = inCluster(c.name, err)
	}
	return &cluster, mistakes
}

// mustReset gives settings their default values, which were valid before.
func (l *Loaded) mustReset(paths ...string) {
	for _, path := range paths {
		if err := l.reset(path); err != nil {
			panic("config: " + err.Error())
		}
	}
}

// Clusters returns the settings for each Kafka cluster: first the one of kafka.brokers, if there is one, and then the
// named ones.
func (l *Loaded) Clusters() []*Loaded {
	if len(l.Kafka.Brokers) == 0 {
		return l.named
	}
	return append([]*Loaded{l}, l.named...)
}

// Select returns the settings for one cluster: the one with the name, in any letter case, or
// without a name the one of kafka.brokers or the only one. If there is such a cluster, the error
// is the one of Check.
func (l *Loaded) Select(name string) (*Loaded, error) {
	clusters := l.Clusters()
	if name == "" && len(clusters) > 0 && (clusters[0].Cluster == "" || len(clusters) == 1) {
		return clusters[0], clusters[0].Check()
	}
	var names []string
	for _, cluster := range l.named {
		if strings.EqualFold(cluster.Cluster, name) {
			return cluster, cluster.Check()
		}
		names = append(names, cluster.Cluster)
	}
	switch {
	case len(names) == 0:
		return nil, fmt.Errorf("there is no cluster %q: the settings have no named clusters", name)
	case name == "":
		return nil, fmt.Errorf("the settings have several clusters; choose one of them: %s", strings.Join(names, ", "))
	default:
		return nil, fmt.Errorf("there is no cluster %q; the settings have %s", name, strings.Join(names, ", "))
	}
}

// Check returns the mistakes in the settings of a named cluster, which Load does not report with Sources.OneCluster.
// The error joins them, each an *Error.
func (l *Loaded) Check() error {
	if l.mistakes == nil && l.lazy {
		l.lazy = false // the checks remove the protocol from the brokers, and work only once
		l.mistakes = l.checkKafka()
	}
	return errors.Join(l.mistakes...)
}

// Describe returns an error about a setting of this cluster with its path in the file and its
// origin.
func (l *Loaded) Describe(setting, reason string) error {
	if s := find(l.table, setting); s != nil && s.isPath() && strings.HasSuffix(s.format(&l.Settings), Redacted) {
		reason += redact.PathAdvice
	}
	return inCluster(l.Cluster, &Error{Setting: setting, Origin: l.Origin(setting), Reason: reason})
}

// shared reports whether a named cluster takes the value of a setting from the section kafka. Then the value may be for
// other clusters, and need not fit this one.
func (l *Loaded) shared(path string) bool { return l.Cluster != "" && l.own[path] == nil }
