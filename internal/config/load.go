package config

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// EnvPrefix is the prefix of the environment variables of all settings.
const EnvPrefix = "COORDSVC_"

// ConfigEnv is the variable with the path of the settings file, if there is no flag --config.
const ConfigEnv = EnvPrefix + "CONFIG"

// Sources has the places of the settings.
type Sources struct {
	// File is the path of the settings file from the flag --config. If it is empty, Load uses
	// the variable COORDSVC_CONFIG. If both are empty, there is no file, except with Personal.
	File string
	// Personal makes Load look for $XDG_CONFIG_HOME/coordsvc/config.yaml if nothing names a file.
	Personal bool
	// Environ is the environment in the form of os.Environ.
	Environ []string
	// Flags has the flags of the command line; nil means none.
	Flags *Flags
	// Listens is true if the command opens the ports. They must then differ.
	Listens bool
	// Require lists the settings that the command needs, for example kafka.brokers.
	Require []string
	// OneCluster is true if the command may use one of the named clusters. Load then does not check
	// their settings, so that a mistake in another cluster does not matter: Check does.
	OneCluster bool
	// Ignore lists the sections without effect on the command, for example kafka.
	Ignore []string
}

// Loaded has the settings in force and their origins.
type Loaded struct {
	Settings

	// Cluster is the name of the cluster to which the section kafka belongs, or "" for the one of
	// kafka.brokers.
	Cluster string

	// Warnings is for the user, for example about old names.
	Warnings []string

	table   []*Setting
	environ []string
	origins map[string]Origin
	shown   map[string]string    // what Entries shows in place of a value that may end in a secret
	named   []*Loaded            // see Clusters
	own     map[string][]located // what a named cluster sets itself
	unnamed *Loaded              // of a named cluster: what the section kafka says

	clientNames map[settingAt]string // see WrittenNames; all clusters share it

	lazy     bool    // Select checks this named cluster
	mistakes []error // in its settings

	terminal []located // see Terminal
	brokers  []located // every value of kafka.brokers, also the overridden ones
}

// Redacted replaces the value of a secret.
const Redacted = redact.Mark

// Load reads the settings. The error joins all mistakes, each an *Error. Load returns the valid
// settings even then, so that a command can print them together with the mistakes.
func Load(sources Sources) (*Loaded, error) {
	return load(table, sources)
}

// Defaults returns the default settings.
func Defaults() Settings {
	loaded, err := Load(Sources{})
	if err != nil {
		panic("config: a default is not valid: " + err.Error())
	}
	return loaded.Settings
}

func load(table []*Setting, sources Sources) (*Loaded, error) {
	loaded := &Loaded{table: table, environ: sources.Environ, origins: make(map[string]Origin, len(table)), shown: make(map[string]string)}
	loaded.clientNames = make(map[settingAt]string)
	var mistakes []error
	given := make(map[string][]located, len(table))
	collect := func(values []located, errs []error) {
		for _, v := range values {
			if section, _, _ := strings.Cut(v.path, "."); !slices.Contains(sources.Ignore, section) {
				given[v.path] = append(given[v.path], v)
			}
		}
		mistakes = append(mistakes, errs...)
	}
	// From the weakest source to the strongest. The last value counts.
	names := append(withOldNames(table), terminalTable...)
	file := fromFile(names, sources)
	collect(file.values, file.mistakes)
	collect(fromEnviron(names, sources.Environ))
	flags := sources.Flags.values()
	collect(flags, loaded.keepTerminal(given, sources.Listens))
	propertiesMistakes := loaded.addProperties(given, file.named)
	mistakes = append(mistakes, propertiesMistakes...)

	for _, s := range table {
		mistakes = append(mistakes, loaded.adopt(s, given)...)
		mistakes = append(mistakes, loaded.settle(s, given[s.Path])...)

		isMissing := slices.Contains(sources.Require, s.Path) && given[s.Path] == nil
		mayBeHidden := mayHide(file.mistakes, s.Path) || propertiesMistakes != nil
		isSetPerCluster := s.Path == brokersSetting && file.named != nil
		if isMissing && !mayBeHidden && !isSetPerCluster {
			mistakes = append(mistakes, &Error{Setting: s.Path, Reason: "must be set: give --" + s.Flag() + " or " + s.Env() +
				" or the file's " + s.Path + ", for example " + s.Example})
		}
	}
	loaded.brokers = given[brokersSetting]
	if !slices.Contains(sources.Ignore, "kafka") {
		for i := range file.named {
			cluster, errs := loaded.withCluster(&file.named[i], flags)
			if cluster.lazy = sources.OneCluster; cluster.lazy {
				cluster.mistakes = errs
			} else {
				mistakes = append(mistakes, errs...)
			}
			for _, warning := range cluster.Warnings {
				loaded.Warnings = append(loaded.Warnings, textIn(cluster.Cluster, warning))
			}
			loaded.named = append(loaded.named, cluster)
		}
	}
	if len(mistakes) == 0 {
		mistakes = loaded.checkRules(sources.Listens)
	}
	for _, cluster := range loaded.Clusters() {
		loaded.Warnings = append(loaded.Warnings, cluster.javaOptionWarnings()...)
	}
	return loaded, errors.Join(mistakes...)
}

// mayHide reports whether a setting may be missing only because of a mistake in the file. An
// error about the missing setting would then be wrong.
func mayHide(mistakes []error, path string) bool {
	return slices.ContainsFunc(mistakes, func(err error) bool {
		var mistake *Error
		if !errors.As(err, &mistake) {
			return false
		}

		coversPath := mistake.Setting == "" || mistake.Setting == path || strings.HasPrefix(path, mistake.Setting+".")
		hidesClusters := path == brokersSetting && strings.HasPrefix(mistake.Setting, clustersSection)

		return coversPath || hidesClusters
	})
}

// located is a value with its origin.
type located struct {
	path   string
	value  raw
	origin Origin
}

// settle uses the strongest value of a setting. It checks the weaker ones too, because they may
// count tomorrow.
func (l *Loaded) settle(s *Setting, given []located) []error {
	var mistakes []error
	if err := l.reset(s.Path); err != nil {
		mistakes = append(mistakes, err)
	}
	for i, v := range given {
		if err := s.assign(&l.Settings, v.value); err != nil {
			mistakes = append(mistakes, &Error{Setting: s.Path, Origin: v.origin, Reason: err.Error()})
			continue
		}
		l.origins[s.Path] = v.origin
		if i == len(given)-1 {
			l.warnAboutValue(s, v)
		}
		l.hideSecret(s, v)
	}
	return mistakes
}

// reset gives a setting its default value.
func (l *Loaded) reset(path string) error {
	s := find(l.table, path)
	l.origins[path] = Origin{}
	delete(l.shown, path)
	reflect.ValueOf(s.field(&l.Settings)).Elem().SetZero()
	if s.Default == "" {
		return nil
	}
	if err := s.assign(&l.Settings, raw{text: s.Default}); err != nil {
		return &Error{Setting: path, Reason: "default: " + err.Error()}
	}
	return nil
}

// Origin returns the origin of the value in force. It panics if the setting does not exist.
func (l *Loaded) Origin(path string) Origin {
	origin, ok := l.origins[path]
	if !ok {
		panic("config: there is no setting " + path)
	}
	return origin
}

// find returns the setting with this path, or nil.
func find(table []*Setting, path string) *Setting {
	i := slices.IndexFunc(table, func(s *Setting) bool { return s.Path == path })
	if i < 0 {
		return nil
	}
	return table[i]
}

// isSection reports whether path is a group of settings.
func isSection(table []*Setting, path string) bool {
	return slices.ContainsFunc(table, func(s *Setting) bool { return strings.HasPrefix(s.Path, path+".") })
}
