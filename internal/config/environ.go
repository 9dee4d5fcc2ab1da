package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// serviceLink matches the environment variables that Kubernetes and Docker set in containers if there is a service called
// coordsvc. Examples are COORDSVC_SERVICE_HOST=…, COORDSVC_PORT=tcp://… and COORDSVC_PORT_9090_TCP_ADDR=…. coordsvc
// ignores these variables, so no setting may have such a name. COORDSVC_HTTP_PORT=80 deliberately doesn't match. A user
// who sets that variable probably means COORDSVC_HTTP_ADDRESS, and should get an error.
var serviceLink = regexp.MustCompile(`^` + EnvPrefix +
	`([^=]+_)?(SERVICE_HOST=|SERVICE_PORT(_[^=]+)?=|PORT=[a-z]+://|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?=)`)

// fromEnviron reads settings from the environment variables that begin with [EnvPrefix]. It returns an error for each
// variable that matches no setting. It skips empty variables, [ConfigEnv], [ImageEnv], and the variables that Kubernetes or
// Docker set (see serviceLink).
func fromEnviron(table []*Setting, environ []string) ([]located, []error) {
	var values []located
	var mistakes []error
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		isNoSetting := name == ConfigEnv || name == ImageEnv || serviceLink.MatchString(variable)
		if !strings.HasPrefix(name, EnvPrefix) || isNoSetting || value == "" {
			continue
		}
		i := slices.IndexFunc(table, func(s *Setting) bool { return s.Env() == name })
		if i < 0 {
			mistakes = append(mistakes, &Error{
				Setting: shownVariable(table, name),
				Origin:  Origin{Source: SourceEnv},
				Reason:  "there is no setting with this environment variable" + suggestEnv(table, name),
			})
			continue
		}
		values = append(values, located{table[i].Path, raw{text: value}, Origin{Source: SourceEnv, Name: name}})
	}
	return values, mistakes
}

// suggestEnv returns a "did you mean" suffix for an error about an unknown variable, or "". It removes EnvPrefix before it
// compares the names, because the shared prefix would make all names look similar.
func suggestEnv(table []*Setting, name string) string {
	names := []string{strings.TrimPrefix(ConfigEnv, EnvPrefix)}
	for _, s := range table {
		names = append(names, strings.TrimPrefix(s.Env(), EnvPrefix))
	}
	meant := spelling.Nearest(strings.TrimPrefix(name, EnvPrefix), names)
	if meant == "" {
		return ""
	}
	return "; did you mean " + EnvPrefix + meant + "?"
}

// lookupEnv returns the value of a variable, or "" if it is not set. If environ repeats the variable, the last value
// wins.
func lookupEnv(environ []string, name string) string {
	value := ""
	for _, variable := range environ {
		if rest, ok := strings.CutPrefix(variable, name+"="); ok {
			value = rest
		}
	}
	return value
}
