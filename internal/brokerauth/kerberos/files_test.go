package kerberos

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const someKey = "0123456789abcdef"

// write creates a file in dir and returns its path. It replaces "DIR" in the content with the path of dir.
func write(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(content, "DIR", dir)), 0o600))
	return path
}

func TestKrb5ConfMayHaveCommentsNestedSectionsAndIncludedFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "d/10-realm", "[realms]\nEU.TEST = {\n kdc = first.test\n}\n")
	write(t, dir, "d/kcm.conf", "[libdefaults]\n default_ccache_name = KCM:\n")
	write(t, dir, "d/old.rpmsave", "[libdefaults]\n default_realm = OLD.TEST\n")

	c, err := readConf(write(t, dir, "krb5.conf", "\ufeff"+strings.ReplaceAll(`# a comment
includedir DIR/d/
includedir DIR/absent
[libdefaults]
	dns_canonicalize_hostname = fallback
	default_realm = EU.TEST # ours
	default_realm = SECOND.TEST
	includedir DIR/absent
	v4_instance_convert = {
		mit = mit.edu
		host = {
			rcmd = host
		}
	}
[realms]
	EU.TEST = {
		kdc = second.test:750 ; 
		kdc = [2001:db8::1]
		kdc = https://proxy.test/KdcProxy
		auth_to_local_names = {
			kdc = not.test
		}
	}
; another comment
[domain_realm]
	.us.test = US.TEST
	exact.us.test = EXACT.TEST
	bare.test = BARE.TEST
[realms]
	US.TEST =
	{
		kdc = tcp/us.test
	}*
	ONE.TEST = { kdc = one.test }
`, "\n", "\r\n")))
	require.NoError(t, err)

	require.Equal(t, "EU.TEST", c.defaultRealm())
	require.Equal(t, []string{"first.test:88", "second.test:750", "[2001:db8::1]:88"}, c.kdcs("EU.TEST"))
	require.Equal(t, []string{"us.test:88"}, c.kdcs("US.TEST"))
	require.Equal(t, []string{"one.test:88"}, c.kdcs("ONE.TEST"))
	require.True(t, c.asksDNS())
	for host, want := range map[string][]string{
		"Kafka.a.US.test": {"US.TEST"}, "exact.us.test": {"EXACT.TEST"}, "kafka.bare.test": {"BARE.TEST"}, "us.test": {"MINE.TEST", "EU.TEST"},
	} {
		require.Equal(t, want, c.realmsOf(host, "MINE.TEST"), host)
	}
}

func TestKrb5ConfPathComesFromTheEnvironmentUnlessOneIsGiven(t *testing.T) {
	dir := t.TempDir()
	first := write(t, dir, "first", "[libdefaults]\ndefault_realm = FIRST.TEST\n")
	second := write(t, dir, "second", "[libdefaults]\ndefault_realm = SECOND.TEST\ndns_lookup_kdc = No\n")
	t.Setenv("KRB5_CONFIG", dir+"/absent:"+first+":"+second)
	c, err := readConf("")
	require.NoError(t, err)
	require.Equal(t, "FIRST.TEST", c.defaultRealm())
	require.False(t, c.asksDNS())

	c, err = readConf(second)
	require.NoError(t, err)
	require.Equal(t, "SECOND.TEST", c.defaultRealm())

	t.Setenv("KRB5_CONFIG", dir+"/absent")
	_, err = readConf("")
	require.ErrorContains(t, err, "KRB5_CONFIG: ")
}

func TestInvalidKrb5ConfFilesAreRejected(t *testing.T) {
	for content, want := range map[string]string{
		"include DIR/krb5.conf":                           "includes itself",
		"includedir DIR":                                  "includes itself",
		strings.Repeat("include DIR/empty.txt\n", 300):    "more than 200 included files",
		"include DIR/absent.conf":                         "line 1: ",
		"[realms]\n" + strings.Repeat("a = {", 100_000):   "too many braces",
		"[realms]\nsecret words":                          "line 2: is neither",
		"#" + strings.Repeat("x", 1<<20):                  "larger than 1 MiB",
		string(kafkatest.Keytab(kafkatest.KeytabEntry{})): "is not a text file",
	} {
		dir := t.TempDir()
		write(t, dir, "empty.txt", "")
		_, err := readConf(write(t, dir, "krb5.conf", content))
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "secret")
	}
}

func TestReadingAKeytabReturnsTheNewestKeyOrSaysWhatIsWrong(t *testing.T) {
	entry := func(principal string, version byte) kafkatest.KeytabEntry {
		return kafkatest.KeytabEntry{Principal: principal, Version: version, Key: someKey}
	}
	content := kafkatest.Keytab(entry("app@A.TEST", 2), entry("app@A.TEST", 3), entry("app@A.TEST", 1), entry("app/host@A.TEST", 7))

	for _, wanted := range []principal{parsePrincipal("app", "A.TEST"), parsePrincipal("app@A.TEST", "B.TEST"), parsePrincipal("app", "")} {
		k, err := readKeytab(content, wanted)
		require.NoError(t, err)
		require.Equal(t, "app@A.TEST", k.owner.String())
		require.EqualValues(t, 3, k.version)
		require.Len(t, k.table.Entries, 1)
		require.Equal(t, []int32{17, 18, 20, 19}, k.types(), "the encryption type of the keytab's key comes first")
	}

	for _, c := range []struct {
		content      []byte
		wanted, want string
	}{
		{content, "", "has several principals; set kafka.sasl.kerberos.principal to one of them: app/host@A.TEST and app@A.TEST"},
		{content, "App", "has no key for App@A.TEST; set kafka.sasl.kerberos.principal to one that it has: app/host@A.TEST and app@A.TEST"},
		{content[:len(content)-1], "app", "is truncated or corrupt; copy it again as a binary file"},
		{[]byte("BQIAAAA="), "app", "is not a keytab"},
		{nil, "app", "is not a keytab"},
	} {
		_, err := readKeytab(c.content, parsePrincipal(c.wanted, "A.TEST"))
		require.ErrorContains(t, err, c.want)
	}
}

func TestReadingATicketCacheReturnsAValidTicketOrSaysWhatIsWrong(t *testing.T) {
	dir := t.TempDir()
	ends := time.Now().Add(time.Hour).Truncate(time.Second)
	valid := string(kafkatest.TicketCache("alice@A.TEST", someKey, ends))
	tgt, err := readCache(write(t, dir, "cache", valid), principal{})
	require.NoError(t, err)
	require.Equal(t, "alice@A.TEST", tgt.owner.String())
	require.Equal(t, someKey, string(tgt.key.KeyValue))
	require.Equal(t, ends, tgt.expires)

	for content, want := range map[string]string{
		"":                                 "is empty or is not a ticket cache; run kinit",
		valid[:len(valid)-9]:               "is truncated or corrupt",
		valid + strings.Repeat("x", 1<<20): "larger than 1 MiB",
		string(kafkatest.TicketCache("alice@A.TEST", someKey, time.Unix(86400, 0))): "has a ticket for alice@A.TEST that expired at 1970-01-02 00:00:00 UTC; run kinit",
		string(kafkatest.TicketCache("bob@A.TEST", someKey, ends)):                  "belongs to bob@A.TEST",
	} {
		_, err := readCache(write(t, dir, "cache", content), principal{"alice", "A.TEST"})
		require.ErrorContains(t, err, want)
	}
}

func TestOnlyFileBasedTicketCachesAreSupported(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "primary", "tkt7\n")
	c, err := readConf(write(t, dir, "krb5.conf", "[libdefaults]\ndefault_ccache_name = FILE:%{TEMP}/ours\n"))
	require.NoError(t, err)
	for variable, want := range map[string]string{"": os.TempDir() + "/ours", "FILE:/a": "/a", "/a": "/a", "DIR::/a/tkt": "/a/tkt", "DIR:" + dir: dir + "/tkt7"} {
		t.Setenv("KRB5CCNAME", variable)
		path, err := cachePath("", c)
		require.NoError(t, err)
		require.Equal(t, want, path)
	}
	for _, kind := range []string{"KEYRING", "KCM", "API"} {
		_, err := cachePath(kind+":1000", c)
		require.ErrorContains(t, err, "has the type "+kind+", and coordsvc reads only files; run kinit -c FILE")
	}
}

func TestPrincipalNameIsPrintableUnlessItIsEmptyTooLongOrNotText(t *testing.T) {
	for _, name := range []string{"app/host.test", "j\u00fcrgen m", strings.Repeat("\u00fc", 255)} {
		require.True(t, isPrintable(name), name)
	}
	for _, name := range []string{"", "a\x00", "a\xff", "a\u202e", strings.Repeat("a", 256)} {
		require.False(t, isPrintable(name), "%q", name)
	}
}

func TestKrb5ConfMayHaveCommentsInLatin1(t *testing.T) {
	for _, start := range []string{"", "\ufeff"} {
		dir := t.TempDir()
		write(t, dir, "z\u00fcrich", "[libdefaults]\ndefault_realm = A.TEST # Z\xfcrich\n")
		c, err := readConf(write(t, dir, "krb5.conf", start+"# ge\xe4ndert\ninclude DIR/z\u00fcrich\n"))
		require.NoError(t, err)
		require.Equal(t, "A.TEST", c.defaultRealm())
	}
}

func TestDefaultKeytabComesFromKrb5ConfOrTheHomeDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	t.Setenv("USER", "app")
	keytabOf := func(owner string) string {
		return string(kafkatest.Keytab(kafkatest.KeytabEntry{Principal: owner, Key: someKey}))
	}
	write(t, dir, "krb5.keytab", keytabOf("home@A.TEST"))
	write(t, dir, "app.keytab", keytabOf("app@A.TEST"))

	for line, want := range map[string]string{
		"": "home",
		"default_keytab_name = FILE:DIR/app.keytab # ours":        "app",
		"default_keytab_name = DIR/absent DIR/%{username}.keytab": "app",
	} {
		settings := config.KafkaKerberos{UseDefaultKeytab: true, ConfigFile: write(t, dir, "krb5.conf", "[libdefaults]\n"+line)}
		require.Equal(t, want, newClient(t, settings).keytab.Get().owner.name, line)
	}

	conf := write(t, dir, "krb5.conf", "[libdefaults]\ndefault_keytab_name = DIR/absent")
	_, err := New(config.KafkaKerberos{UseDefaultKeytab: true, ConfigFile: conf}, nil)
	require.ErrorContains(t, err, dir+"/absent")
}
