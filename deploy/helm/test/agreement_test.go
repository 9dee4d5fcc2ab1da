package test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/coordsvc/coordsvc/internal/config"
)

// choices lists extra valid and invalid values for some settings, in addition to the values that the tests derive from
// each setting's example and limits.
var choices = map[string][]any{
	"kafka.brokers":                       {"a:9092", []string{"a:9092", "[::1]:9093"}, "a", "", "a:0", "a:9092,", "http://a:9092", "a b:1", "[::1:9092", ":9092", []string{"a:1,b:2"}, []string{}, " a:1 , b:2\n", "a:09092", "a;b:1", "a=b:1"},
	"kafka.client-id":                     {"a", "", strings.Repeat("a", 256), "ä"},
	"kafka.discover-brokers":              {true, false, "no", "maybe", "", 1, 2, `"on`},
	"kafka.address-map":                   {"a:1", "a=b:2", "a:1=b:0", "a:1=b:70000", "a:1=ssl://b:2", "a:1=b:2,A:1=c:3", []string{}},
	"kafka.proxy":                         {"a", "a:0", "http://a:1080", "socks5://a:1080/b"},
	"kafka.dial-timeout":                  {"1s", "1ms", "6m", "1", "-1s", "", 0, "500 milliseconds", ".5s", `"1s`, "400 sec"},
	"kafka.max-api-versions":              {0, 4, 5, -1, 2.5, "4", "5", "-1", "2.5", "", `"4"`, "4_0"},
	"kafka.tls.enabled":                   {true, false, "off", "Yes", "'0'"},
	"kafka.tls.insecure-skip-verify":      {true, false, "on", "n"},
	"kafka.sasl.mechanism":                {"PLAIN", "SCRAM-SHA-256", "OAUTHBEARER", "GSSAPI", "NTLM", "", "plain", "AWS_MSK_IAM", "aws-msk-iam"},
	"kafka.sasl.oauth.token-endpoint-url": {"https://a/b", "a", "", "https://u:p@a", "ftp://a", "https://", "https://a#b"},
	"kafka.sasl.oauth.extensions":         {"a=b", []string{"a=b", "c=d"}, []string{}, "a", "1=b", "a=b,a=c", "a=", "auth=b"},
	"kafka.sasl.kerberos.service-name":    {"a", "kafka", ""},
	"kafka.sasl.aws.role-session-name":    {"a", "coordsvc"},
	"pool.max-connections-per-broker":     {1, 1000, 0, 1001},
	"pool.max-idle-time":                  {"1s", "24h", "25h", "0s"},
	"lookup.max-keys":                     {1, 1000000, 0},
	"lookup.default-timeout":              {"1s", "1h", "61m"},
	"lookup.max-timeout":                  {"1s", "1h"},
	"grpc.address":                        {":1", ":8080", "0.0.0.0:9090", "[::]:9090", "a", ":70000", ":0", "127.0.0.1:1"},
	"http.address":                        {":8080", ":8081", "", ":08081", "a b:8080", " :8080", "a(b):8080", "[zzz]:8080"},
	"admin.address":                       {":8081", ":1", "localhost:8081"},
	"tls.enabled":                         {true, false, "t", "OFF"},
	"tls.client-auth":                     {"off", "require", "request"},
	"auth.allowed-subjects":               {"a", []string{"a", "b*"}, []string{}, "", "a*b"},
	"auth.oidc.issuer":                    {"https://a", "http://localhost:1", "http://a", "a", "", "https://a?b", "https://a#b"},
	"auth.oidc.audience":                  {"a", "", []string{}},
	"auth.oidc.clock-skew":                {"0s", "11m"},
	"limits.max-message-bytes":            {"65_536", "1_000", `"1MiB"`, "64KiB", "1GiB", "2GiB", "1KiB", "8MB", "8 MiB"},
	"limits.max-waiting-keys":             {1, 10000, 100000000, 0, "1", "1e5", "2e8"},
	"log.level":                           {"debug", "trace"},
	"tracing.endpoint":                    {"http://a:1", "a:1", "", "http://u:p@a:1", "https://a", "http://a?b", "http://a/b#c", "http://a:70000"},
	"tracing.sample-ratio":                {0, 1, 0.5, 1.1, -0.1, "10%", "101%", "1.1"},
	"shutdown.drain-delay":                {"0s", "10m", "11m", "1m30s"},
	"shutdown.drain-timeout":              {"100ms", "99ms", "1h", "0s"},
}

// fullSettings is a valid config with TLS, OAuth and authentication turned on. Tests use it to try out the settings that
// require one of these features.
const fullSettings = `
kafka:
  brokers: [a:9092]
  tls: {enabled: true, ca-file: /a, cert-file: /b, key-file: /c}
  sasl:
    mechanism: OAUTHBEARER
    oauth: {token-endpoint-url: "https://a", client-id: a, client-secret-file: /d, ca-file: /k}
tls: {enabled: true, cert-file: /e, key-file: /f, client-auth: require, client-ca-file: /g}
auth:
  allowed-subjects: [a]
  token-file: /h
  policy-file: /i
  oidc: {issuer: "https://a", audience: a, ca-file: /j}
`

// bases lists the valid configs that the tests use as starting points. They differ mainly in how coordsvc
// logs in to Kafka.
var bases = []string{
	fullSettings,
	`kafka: {brokers: [a:9092]}`,
	withSASL(`mechanism: PLAIN, username: a, password-file: /a`),
	withSASL(`mechanism: OAUTHBEARER, token-file: /a`),
	withOAuth(`client-assertion-file: /a`),
	withOAuth(`username: a, password-file: /a`),
	withOAuth(`refresh-token-file: /a`),
	withSASL(`mechanism: AWS_MSK_IAM`),
	withSASL(`mechanism: AWS_MSK_IAM, aws: {role-arn: a}`),
	withSASL(`mechanism: AWS_MSK_IAM, aws: {role-arn: a, role-access-key-id: a, role-secret-access-key-file: /a}`),
	withSASL(`mechanism: GSSAPI, kerberos: {keytab-file: /a, config-file: /b}`),
}

func withSASL(settings string) string {
	return "kafka: {brokers: [a:9092], tls: {enabled: false}, sasl: {" + settings + "}}"
}

func withOAuth(login string) string {
	return withSASL(`mechanism: OAUTHBEARER, oauth: {token-endpoint-url: "https://a", client-id: a, ` + login + "}")
}

// filesWithSettings lists the settings that point to a file with more coordsvc settings. The chart can't read such a file,
// so it can't validate the file's contents.
var filesWithSettings = []string{"kafka.properties-file", "kafka.sasl.jaas-file"}

// removalsLeftToThePod lists the settings that coordsvc refuses to go without if that would leak a password or admit
// everybody. The chart doesn't repeat these rules. The tests in access_test.go check that it passes these settings on unchanged.
var removalsLeftToThePod = []string{"kafka.tls.enabled", "auth.allowed-subjects", "auth.token-file", "auth.policy-file", "auth.oidc.issuer"}

// tableSettings returns the settings that the chart must validate in the same way as coordsvc.
func tableSettings() []*config.Setting {
	return slices.DeleteFunc(slices.Collect(config.All()), func(s *config.Setting) bool { return slices.Contains(filesWithSettings, s.Path) })
}

// validValue returns a valid value for a setting: the opposite of a boolean's default, the documented example, or else
// the default.
func validValue(s *config.Setting) any {
	switch {
	case s.Type() == "boolean":
		return s.Default != "true"
	case s.Example != "":
		return s.Example
	default:
		return defaultInAPod(s)
	}
}

// defaultInAPod returns the default of a setting in the chart, whose ports listen on all interfaces.
func defaultInAPod(s *config.Setting) string { return strings.TrimPrefix(s.Default, "localhost") }

// invalidValue returns a value above the setting's maximum, or a string with a tab if the setting has no maximum.
func invalidValue(s *config.Setting) string {
	if s.Limit.Max != "" {
		return "1" + s.Limit.Max
	}
	return "a\tb"
}

// casesFor returns configs that test the validation of the setting s. It derives them from the valid configs in [bases],
// by giving s a valid value, by giving it an invalid value, or by removing it.
func casesFor(t *testing.T, service configLoader, s *config.Setting) (cases []string) {
	t.Helper()
	for _, base := range bases {
		cases = append(cases, with(t, base, s.Path, validValue(s)))
	}
	fits := slices.IndexFunc(cases, func(settings string) bool { return service.mistakes(t, settings) == nil })
	if fits >= 0 && s.Type() != "boolean" {
		cases = append(cases, with(t, bases[fits], s.Path, invalidValue(s)))
	}
	if slices.Contains(removalsLeftToThePod, s.Path) {
		return cases
	}
	for _, base := range bases {
		if strings.Contains(base, s.Path[strings.LastIndex(s.Path, ".")+1:]+":") {
			cases = append(cases, with(t, base, s.Path, nil))
		}
	}
	return cases
}

// "helm template" must reject the configs that coordsvc rejects at startup. Helm is too slow to render all the invalid
// configs that the test generates. So the test groups them by coordsvc's error message, and renders one config per group.
func TestChartRejectsTheSettingsThatCoordsvcRejects(t *testing.T) {
	service := configLoader(t.TempDir())
	refused := map[string]string{} // a rejected config for each of coordsvc's error messages
	for _, s := range tableSettings() {
		for _, settings := range casesFor(t, service, s) {
			// Use only configs with exactly one error. With two errors, the chart could miss one and still pass the test by
			// rejecting the other.
			if mistakes := service.mistakes(t, settings); len(mistakes) == 1 {
				refused[variableDetails.ReplaceAllString(mistakes[0], "")] = settings
			}
		}
	}
	require.Greater(t, len(refused), 100)

	var accepted []string // accepted[n] is a config in which each setting has its nth valid value from the choices map
	for _, s := range tableSettings() {
		n := 0
		// Also try the handwritten values for this setting.
		for _, choice := range choices[s.Path] {
			if settings := with(t, fullSettings, s.Path, choice); service.mistakes(t, settings) != nil {
				refused[fmt.Sprintf("%s: %q", s.Path, fmt.Sprint(choice))] = settings
				continue
			}
			if n == len(accepted) {
				accepted = append(accepted, fullSettings)
			}
			accepted[n] = with(t, accepted[n], s.Path, choice)
			n++
		}
	}
	for path := range choices {
		require.True(t, slices.ContainsFunc(tableSettings(), func(s *config.Setting) bool { return s.Path == path }), "%s is not a setting", path)
	}

	for complaint, settings := range refused {
		path, _, _ := strings.Cut(complaint, ":")
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			require.Error(t, template(t, settings), "the chart accepts what the service refuses: %s\n%s", complaint, settings)
		})
	}
	for _, settings := range accepted {
		t.Run("accepted", func(t *testing.T) {
			t.Parallel()
			_ = template(t, settings) // the chart may be stricter than coordsvc, so check only that no template crashes
		})
	}
}

// variableDetails matches the details in an error message that can vary for the same mistake, such as a remark in
// parentheses. A test removes these details, so that it checks each mistake only once.
var variableDetails = regexp.MustCompile(` \(.*\)|, but kafka.sasl.mechanism is .*`)

// The chart must accept the configs that coordsvc accepts, unless they have inline secrets or settings that can't work in
// a Pod. The test tries handwritten configs with unusual values, and generated configs with many settings.
func TestChartAcceptsNonSecretSettingsThatCoordsvcAccepts(t *testing.T) {
	service := configLoader(t.TempDir())
	cases := []string{
		`kafka: {brokers: [a:9092], proxy: "a:1080", address-map: "a:1=b:2", tls: {crl-file: ""}}`,
		`kafka: {brokers: [a:9092], proxy: "SOCKS5H://u%40@[::1]:1080/", address-map: ["a:1 = b:2,a:1=b:2", "[::1]:1=[::1]:3"]}`,
		`kafka: {brokers: [a:9092], proxy: " 'u:@a:1080'\n", address-map: "[\"a:1=b:2\", \"[::1]:1=c:3\"]\n"}`,
		`kafka: {brokers: [a:9092], proxy: "", address-map: "a:1=b:2,\nc:1=d:2\n", tls: {enabled: false}, sasl: {mechanism: PLAIN, username: "a\n", password-file: /a}}`,
		// This config is valid because cluster "a" ignores the shared settings that don't apply to it, such as a CRL file
		// without TLS.
		`{kafka: {tls: {enabled: false, crl-file: /a}, sasl: {mechanism: AWS_MSK_IAM, aws: {role-arn: a, role-access-key-id: a}}}, clusters: {a: {brokers: [a:1], sasl: {aws: {profile: a}}}}}`,
	}

	// Build large valid configs. Start from each base config, try adding every setting that coordsvc has, and keep the
	// additions that coordsvc accepts.
	for _, settings := range bases {
		for _, s := range tableSettings() {
			more := with(t, settings, s.Path, validValue(s))
			if !s.Secret && service.mistakes(t, more) == nil { // the chart rejects inline secrets, which belong in a Secret
				settings = more
			}
		}
		cases = append(cases, settings)
	}

	for _, settings := range cases {
		require.Empty(t, service.mistakes(t, settings), settings)
		t.Run("", func(t *testing.T) {
			t.Parallel()
			require.NoError(t, template(t, settings), settings)
		})
	}
}

// An address such as SSL://a:9093 turns on TLS. The chart can't see addresses that come from a Secret, so it must accept
// TLS settings even without kafka.tls.enabled.
func TestChartAcceptsTLSSettingsWhenBrokerAddressesAreInASecret(t *testing.T) {
	const values = `{configFrom: {kafkaBrokers: {secretKeyRef: {name: a, key: b}}}, config: {kafka: {tls: {crl-file: /a, version: TLSv1.3}}}}`
	render(t, helms["Helm 4"], "release", valuesArgs(t, values)...)
}

// A configLoader loads settings as coordsvc does at startup. Its value is the directory where it writes the config file.
type configLoader string

// mistakes returns the errors that coordsvc reports for the settings, each as "path: reason".
func (dir configLoader) mistakes(t *testing.T, settings string) (list []string) {
	t.Helper()
	path := filepath.Join(string(dir), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(path, []byte(settings), 0o600))
	_, refusal := config.Load(config.Sources{File: path, Listens: true, Require: []string{"kafka.brokers"}})
	if refusal == nil {
		return nil
	}
	var joined interface{ Unwrap() []error }
	require.ErrorAs(t, refusal, &joined)
	for _, err := range joined.Unwrap() {
		mistake, ok := errors.AsType[*config.Error](err)
		require.True(t, ok, err)
		list = append(list, mistake.Setting+": "+mistake.Reason)
	}
	return list
}

// template renders the chart with settings as its "config" value, and returns Helm's error. It fails the test if a
// template crashes or the values can't be parsed.
func template(t *testing.T, settings string) error {
	t.Helper()
	values := "config:\n  " + strings.ReplaceAll(settings, "\n", "\n  ")
	_, errs, err := helm(helms["Helm 4"], append([]string{"template", "release", chart}, valuesArgs(t, values)...)...)
	require.NotRegexp(t, "error calling|failed to parse", errs, "a template or the values are broken\n%s", settings)
	if err != nil {
		return fmt.Errorf("%w: %s", err, errs)
	}
	return nil
}

// with returns a copy of the YAML settings in which the setting at path has the given value.
func with(t *testing.T, settings, path string, value any) string {
	t.Helper()
	tree := map[string]any{}
	require.NoError(t, yaml.Unmarshal([]byte(settings), &tree))
	set(tree, path, value)
	text, err := yaml.Marshal(tree)
	require.NoError(t, err)
	return string(text)
}

// set stores value in nested maps under a dotted path, and creates the maps that are missing.
func set(settings map[string]any, path string, value any) {
	group, rest, nested := strings.Cut(path, ".")
	if !nested {
		settings[path] = value
		return
	}
	members, ok := settings[group].(map[string]any)
	if !ok {
		members = map[string]any{}
		settings[group] = members
	}
	set(members, rest, value)
}
