package kafkatest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	// Realm is the default realm of a KDC, and the realm of the brokers.
	Realm = "BROKERS.TEST"
	// OtherRealm is a second realm, whose principals can get tickets for the brokers' realm.
	OtherRealm = "PEOPLE.TEST"
	// FarRealm trusts only the brokers' realm, so principals of [OtherRealm] need two cross-realm hops to reach
	// FarRealm.
	FarRealm = "FAR.TEST"
	// ClockSkew is how long the KDC and the brokers accept an expired ticket.
	ClockSkew = 3 * time.Second

	brokerPrincipal = "kafka/localhost@" + Realm
)

var allRealms = []string{Realm, OtherRealm, FarRealm}

// KDC is a running MIT Kerberos key distribution center. It ignores the machine's own Kerberos files. Every KDC has the
// same key for kafka/localhost, so tests can share a broker and still stop their own KDC.
type KDC struct {
	// Config is the path of the krb5.conf for clients.
	Config string

	t       testing.TB
	dir     string
	addr    string
	process *process
}

// StartKDC starts a KDC for [Realm], [OtherRealm] and [FarRealm], and stops it at the end of the test. The test fails
// if MIT Kerberos is not installed.
func StartKDC(t testing.TB) *KDC {
	t.Helper()
	k := &KDC{t: t, dir: t.TempDir(), addr: ReserveAddr(t)}
	var realms, databases string
	for _, realm := range allRealms {
		realms += fmt.Sprintf("%s = {\nkdc = %s\n}\n", realm, k.addr)
		databases += fmt.Sprintf(databaseSettings, realm, filepath.Join(k.dir, realm))
	}
	k.Config = k.write("krb5.conf", fmt.Sprintf(clientSettings, Realm, int(ClockSkew.Seconds()), realms))
	k.write("kdc.conf", fmt.Sprintf(kdcSettings, k.addr, databases))
	for _, realm := range allRealms {
		k.run("kdb5_util", "-r", realm, "-P", "master", "create", "-s")
	}
	k.trust(OtherRealm, Realm)
	k.trust(Realm, FarRealm)
	k.admin(Realm, "addprinc", "-pw", "broker", brokerPrincipal)
	k.Start()
	t.Cleanup(k.Stop)
	return k
}

// trust lets the principals of one realm get tickets in another one.
func (k *KDC) trust(from, to string) {
	k.t.Helper()
	for _, realm := range []string{from, to} {
		k.admin(realm, "addprinc", "-pw", "trust", "krbtgt/"+to+"@"+from)
	}
}

const (
	clientSettings = `[libdefaults]
default_realm = %[1]s
clockskew = %[2]d
renew_lifetime = 1h
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
[domain_realm]
localhost = %[1]s
[realms]
%[3]s`
	// Unlike the clients' config, kdcSettings maps the .test domains to realms, and has the trust path to FarRealm.
	kdcSettings = `[kdcdefaults]
kdc_listen = %[1]s
kdc_tcp_listen = %[1]s
[logging]
default = STDERR
[domain_realm]
.brokers.test = ` + Realm + `
.far.test = ` + FarRealm + `
[capaths]
` + OtherRealm + ` = {
` + FarRealm + ` = ` + Realm + `
}
[realms]
%[2]s`
	databaseSettings = `%[1]s = {
database_name = %[2]s
key_stash_file = %[2]s.key
max_renewable_life = 1h
}
`
)

// Add creates a principal and returns the path of its keytab. The realm defaults to the brokers' realm. The options are
// passed to kadmin's addprinc.
func (k *KDC) Add(principal string, options ...string) (keytab string) {
	k.t.Helper()
	args := append([]string{"addprinc", "-randkey", "+requires_preauth"}, options...)
	k.admin(realmOf(principal), append(args, principal)...)
	return k.Keytab(principal)
}

// ChangeKey gives a principal new keys. Its keytabs no longer work.
func (k *KDC) ChangeKey(principal string) {
	k.t.Helper()
	k.admin(realmOf(principal), "cpw", "-randkey", principal)
}

// Keytab returns the path of a new keytab with the current keys of a principal.
func (k *KDC) Keytab(principal string) string {
	k.t.Helper()
	keytab := filepath.Join(k.t.TempDir(), "keytab")
	k.admin(realmOf(principal), "ktadd", "-norandkey", "-k", keytab, principal)
	return keytab
}

// Kinit logs in and returns the path of a new ticket cache. The options are passed to kinit.
func (k *KDC) Kinit(principal, keytab string, options ...string) (cache string) {
	k.t.Helper()
	cache = filepath.Join(k.t.TempDir(), "cache")
	args := append([]string{"-k", "-t", keytab, "-c", cache}, options...)
	k.run("kinit", append(args, principal)...)
	return cache
}

// Logins returns how many initial tickets the KDC has issued to a principal in the brokers' realm.
func (k *KDC) Logins(name string) int {
	k.t.Helper()
	log, err := os.ReadFile(k.process.log)
	require.NoError(k.t, err)
	issued := regexp.MustCompile(`AS_REQ .* ISSUE: .* ` + regexp.QuoteMeta(name+"@"+Realm) + ` for `)
	return len(issued.FindAll(log, -1))
}

// Start starts a stopped KDC on the same port, and returns when it listens.
func (k *KDC) Start() {
	k.t.Helper()
	var err error
	argv := k.command("krb5kdc", "-n", "-r", Realm, "-r", OtherRealm, "-r", FarRealm)
	k.process, err = startProcess("the KDC", filepath.Join(k.dir, "log"), k.dir, argv)
	require.NoError(k.t, err)
	ctx, cancel := context.WithTimeout(k.t.Context(), startTimeout)
	defer cancel()
	require.NoError(k.t, k.process.waitUntil(ctx, func() error {
		conn, err := net.Dial("tcp", k.addr)
		if err != nil {
			return err
		}
		return conn.Close()
	}))
}

// Stop kills the KDC, so its port refuses connections.
func (k *KDC) Stop() { k.process.kill() }

// Pause freezes the KDC. Its port stays open, but nothing responds.
func (k *KDC) Pause() {
	k.t.Helper()
	require.NoError(k.t, k.process.signal(signalPause))
	require.NoError(k.t, awaitPaused(k.process.process.Pid))
}

// Resume ends a pause.
func (k *KDC) Resume() {
	if err := k.process.signal(signalContinue); err != nil {
		k.t.Error(err)
	}
}

// Secure returns a copy of o that enables GSSAPI on all SASL listeners. These listeners advertise the host localhost. A
// broker never contacts the KDC.
func (k *KDC) Secure(o Options) Options {
	k.t.Helper()
	const jaas = `KafkaServer {
com.sun.security.auth.module.Krb5LoginModule required isInitiator=false useKeyTab=true storeKey=true keyTab=%q principal=%q;
};`
	o.JVMArgs = append(o.JVMArgs,
		"-Djava.security.krb5.conf="+k.Config,
		"-Djava.security.auth.login.config="+k.write("jaas.conf", fmt.Sprintf(jaas, k.Keytab(brokerPrincipal), brokerPrincipal)),
		"--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED", // old Kafka versions get the default realm from this package
	)
	edit := o.Edit
	o.Edit = func(b *Broker, p map[string]string) {
		p["sasl.enabled.mechanisms"] = "GSSAPI"
		p["sasl.kerberos.service.name"] = "kafka"
		p["sasl.kerberos.principal.to.local.rules"] = "RULE:[1:$1@$0](.*@" + OtherRealm + ")s/@.*//,DEFAULT"
		for _, l := range b.listeners() {
			if strings.HasPrefix(l.protocol(), "SASL_") {
				p["advertised.listeners"] = strings.Replace(p["advertised.listeners"], l.Name+"://127.0.0.1", l.Name+"://localhost", 1)
			}
		}
		if edit != nil {
			edit(b, p)
		}
	}
	return o
}

func realmOf(principal string) string {
	if _, realm, ok := strings.Cut(principal, "@"); ok {
		return realm
	}
	return Realm
}

func (k *KDC) write(name, text string) string {
	k.t.Helper()
	path := filepath.Join(k.dir, name)
	require.NoError(k.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (k *KDC) admin(realm string, args ...string) {
	k.t.Helper()
	k.run("kadmin.local", append([]string{"-r", realm, "-p", "admin"}, args...)...)
}

func (k *KDC) run(program string, args ...string) {
	k.t.Helper()
	argv := k.command(program, args...)
	out, err := exec.CommandContext(k.t.Context(), argv[0], argv[1:]...).CombinedOutput()
	require.NoError(k.t, err, "%s %v: %s", program, args, out)
}

// command returns a command line that runs an MIT Kerberos program with this KDC's config files.
func (k *KDC) command(program string, args ...string) []string {
	k.t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program)
	}
	require.NoError(k.t, err, "%s is missing; on Debian, install krb5-kdc, krb5-admin-server and krb5-user", program)
	return append([]string{"env", "KRB5_CONFIG=" + k.Config, "KRB5_KDC_PROFILE=" + filepath.Join(k.dir, "kdc.conf"), path}, args...)
}
