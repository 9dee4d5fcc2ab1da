package config

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// An Entry is a setting with its value and origin, ready to be printed.
type Entry struct {
	*Setting
	// Cluster is the name of the cluster that the setting belongs to, or "".
	Cluster string
	// Value is the value in a form that Load accepts, except that any secret in it is replaced by Redacted.
	Value  string
	Origin Origin
	// List holds the entries of a list setting, unless Value differs from them because it is redacted or has a prefix.
	List []string
	// KeptLocal is true for an API address that has the host localhost only because the service has no authentication.
	KeptLocal bool
}

// Saved returns the value to write into a settings file, which must mean the same in any directory, and must follow a later
// change of the authentication.
func (e Entry) Saved() string {
	if e.KeptLocal {
		return strings.TrimPrefix(e.Value, localhost)
	}
	path, isRelative := e.relativePath(e.Value)
	if directory, err := os.Getwd(); isRelative && err == nil {
		return redact.Join(directory, path)
	}
	return e.Value
}

// Name returns the setting's full path, such as kafka.brokers or clusters.NAME.brokers.
func (e Entry) Name() string { return pathIn(e.Cluster, e.Path) }

// Keys returns the nested YAML keys of the setting, such as ["kafka", "tls", "enabled"].
func (e Entry) Keys() []string {
	keys := strings.Split(e.Path, ".")
	if e.Cluster != "" {
		keys = append([]string{clustersSection, e.Cluster}, keys[1:]...)
	}
	return keys
}

// Entries returns all settings in the order of the table, with secrets redacted. The settings of the named clusters come
// last. Those are included only if they are set or inherited, not if they are left at their defaults.
func (l *Loaded) Entries() []Entry {
	entries := make([]Entry, 0, len(table))
	for _, s := range table {
		entries = append(entries, l.entry(s))
	}
	for _, cluster := range l.named {
		for _, s := range kafkaSettings(table) {
			if e := cluster.entry(s); e.Origin.Source != SourceDefault {
				entries = append(entries, e)
			}
		}
	}
	if consent := strongest(l.terminal).AllowPlainToken; consent.Value != "" { // the service reads it too
		entries = append(entries, Entry{Setting: find(terminalTable, allowPlainToken), Value: strconv.FormatBool(l.AllowsPlainToken()), Origin: consent.Origin})
	}
	return entries
}

func (l *Loaded) entry(s *Setting) Entry {
	value := s.format(&l.Settings)
	// For a cluster from the clusters section, show each broker address with its protocol prefix, such as SASL_SSL://. The
	// prefix can override inherited settings, so the user needs to see it. For example, PLAINTEXT:// turns off the TLS and
	// SASL that the cluster would inherit from the kafka section.
	if s.Path == brokersSetting && l.Cluster != "" && l.Kafka.Protocol != "" {
		value = l.Kafka.Protocol + "://" + strings.ReplaceAll(value, ",", ","+l.Kafka.Protocol+"://")
	}
	value = cmp.Or(l.shown[s.Path], value)
	if s.Secret && value != "" {
		value = Redacted
	}
	value = redact.Text(value)
	e := Entry{Setting: s, Cluster: l.Cluster, Value: value, Origin: l.origins[s.Path], KeptLocal: slices.Contains(l.keptLocal, s.Path)}
	if list, isList := s.field(&l.Settings).(*[]string); isList && value == strings.Join(*list, ",") {
		e.List = *list
	}
	return e
}
