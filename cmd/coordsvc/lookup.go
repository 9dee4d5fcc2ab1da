package main

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/spelling"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// lookupSettings has the flags of the commands that connect to Kafka without the service.
type lookupSettings struct {
	settingsFlags

	Cluster string         `placeholder:"NAME" help:"Name of the Kafka cluster in the settings file. Default: the cluster of kafka.brokers, or the only one."`
	Timeout *time.Duration `placeholder:"TIME" help:"Timeout of the command. Default: lookup.default-timeout."`
}

func newLookupSettings() lookupSettings {
	flags := newSettingsFlags("kafka", "lookup", "log")
	flags.terminal = true
	return lookupSettings{settingsFlags: flags}
}

type lookupCmd struct {
	lookupSettings

	Type   keyType `short:"t" default:"group" choices:"group,transaction,share" placeholder:"TYPE" help:"Type of the keys: group, transaction or share. Default: group."`
	Output string  `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"Output format: table, or json as in REST responses. Default: table."`

	ReadOnly bool `help:"Never create an internal topic of Kafka. If it does not exist yet, every key fails with INTERNAL_TOPIC_MISSING."`

	Keys []string `arg:"" optional:"" name:"key" help:"Keys to look up. - reads keys from standard input, one per line."`
}

// Help returns the text that kong shows under the usage.
func (lookupCmd) Help() string {
	return `Consumer, share and streams groups have the type group. A key of the type share is a share partition: groupId:topicId:partition.

With -, the command reads keys from standard input. Each line is one key, with its blanks. Empty lines have no effect. As an argument, put a key that begins with a dash after --.

The command retries temporary errors until --timeout. It splits more than lookup.max-keys keys into several calls, and each has this timeout. Without --timeout, a call with 100 keys or more continues while brokers answer some of them.

Examples:

    coordsvc lookup --kafka-brokers kafka-1.example:9092 orders payments
    coordsvc lookup --kafka-brokers kafka-1.example:9092 -t transaction -o json billing-tx-1
    coordsvc lookup --kafka-brokers kafka-1.example:9092 --command-config client.properties orders
    coordsvc lookup --kafka-brokers kafka-1.example:9092 - < groups.txt
    coordsvc lookup --kafka-brokers kafka-1.example:9092 -- -odd-group

Exit codes: 0 every key was found; 1 a key failed; 2 wrong usage; 3 no broker can be reached.`
}

// keyType is the value of the flag --type.
type keyType struct {
	wire kafkawire.KeyType
	api  coordsvcv1.KeyType
}

// UnmarshalText reads a name of the API in any case.
func (t *keyType) UnmarshalText(text []byte) error {
	switch strings.ToLower(spelling.Plain(string(text))) {
	case "group":
		*t = keyType{kafkawire.KeyTypeGroup, coordsvcv1.KeyType_GROUP}
	case "transaction":
		*t = keyType{kafkawire.KeyTypeTransaction, coordsvcv1.KeyType_TRANSACTION}
	case "share":
		*t = keyType{kafkawire.KeyTypeShare, coordsvcv1.KeyType_SHARE}
	default:
		return fmt.Errorf("%q is not a key type; give group, transaction or share", text)
	}
	return nil
}

// errInterrupted ends a command after Ctrl-C, without a message.
var errInterrupted = &failure{code: exitInterrupted}

// Run looks up the keys.
func (c *lookupCmd) Run(inv *invocation) error {
	loaded, err := c.loadFitted(inv)
	if err != nil {
		return err
	}
	loaded.Lookup.ReadOnly = loaded.Lookup.ReadOnly || c.ReadOnly
	keys, err := collectKeys(inv.ctx, c.Keys, inv.in)
	if err != nil {
		return err
	}
	if err := checkKeys(c.Type.wire, keys); err != nil {
		return err
	}
	if warning := keyWarning(keys); warning != "" {
		fmt.Fprintln(inv.err, "warning: "+warning)
	}
	instance, closeInstance, err := c.connect(inv, loaded)
	if err != nil {
		return err
	}
	defer closeInstance()

	out := bufio.NewWriter(inv.out)
	run := bulkLookup{
		service:  instance,
		keyType:  c.Type.api,
		timeout:  loaded.Lookup.DefaultTimeout,
		strict:   c.Timeout != nil,
		maxKeys:  loaded.Lookup.MaxKeys,
		printer:  newPrinter(c.Output, out, styleFor(inv.out, inv.environ)),
		flush:    out.Flush,
		progress: newProgress(inv.err, isTerminal(inv.err), len(keys)),
		complete: c.Output == "json",
	}
	failed, err := run.do(inv.ctx, keys)
	if err != nil {
		return err
	}
	for _, hint := range keyHints(keys) {
		fmt.Fprintln(inv.err, "hint: "+hint)
	}
	if failed > 0 {
		return &failure{code: exitFailed} // the output shows which
	}
	return nil
}

// dialsWithinTimeout is the number of steps of a connection that may time out within the
// timeout of the command. A broker of Kafka 0.9.0 answers only the third request. One more step
// leaves time to report a broker that answers none.
const dialsWithinTimeout = 4

// loadFitted reads the settings for the chosen cluster.
func (c *lookupSettings) loadFitted(inv *invocation) (*config.Loaded, error) {
	all, err := c.load(inv, requiredToServe...)
	if err != nil {
		return nil, err
	}
	printWarnings(inv, all)
	loaded, err := c.choose(all)
	if err != nil {
		return nil, err
	}
	return loaded, c.fit(loaded)
}

// choose returns the settings for --cluster.
func (c *lookupSettings) choose(all *config.Loaded) (*config.Loaded, error) {
	chosen, err := all.Select(c.Cluster)
	if chosen == nil {
		return nil, failf(exitUsage, "--cluster: %s", err)
	}
	for _, path := range []string{"kafka.brokers", "kafka.properties-file"} {
		if origin := all.Origin(path); chosen.Cluster != "" && origin.Source == config.SourceFlag {
			return nil, failf(exitUsage, "%s is not for the cluster %s of the settings file; give --kafka-brokers without --cluster", origin.Name, chosen.Cluster)
		}
	}
	return chosen, wrongSettings(err)
}

// fit adapts the timeouts to --timeout. The command has one caller and no service to protect, so
// --timeout may exceed lookup.max-timeout.
func (c *lookupSettings) fit(loaded *config.Loaded) error {
	if c.Timeout != nil {
		if *c.Timeout <= 0 {
			return failf(exitUsage, "--timeout is %s; it must be greater than zero", *c.Timeout)
		}
		loaded.Lookup.DefaultTimeout = *c.Timeout
	}
	timeout := loaded.Lookup.DefaultTimeout
	loaded.Lookup.MaxTimeout = max(loaded.Lookup.MaxTimeout, timeout)
	loaded.Pool.AcquireTimeout = max(loaded.Pool.AcquireTimeout, timeout)
	if loaded.Origin("kafka.dial-timeout").Source == config.SourceDefault {
		loaded.Kafka.DialTimeout = min(loaded.Kafka.DialTimeout, timeout/dialsWithinTimeout)
	}
	return nil
}

// connect starts an instance without ports. The caller must close it.
func (c *lookupSettings) connect(inv *invocation, loaded *config.Loaded) (i *instance, closeInstance func(), err error) {
	logger, err := c.logger(inv, loaded)
	if err != nil {
		return nil, nil, err
	}
	i, err = newInstance(loaded, nil, logger)
	if err != nil {
		return nil, nil, err
	}
	i.start()
	return i, i.close, nil
}

// logger returns a logger that is silent without the flag --log-level. The output shows every
// error, and the level in a settings file is for the service.
func (c *lookupSettings) logger(inv *invocation, loaded *config.Loaded) (*slog.Logger, error) {
	if loaded.Origin("log.level").Source != config.SourceFlag {
		return slog.New(slog.DiscardHandler), nil
	}
	return newLogger(inv.err, loaded.Log)
}

func newPrinter(format string, w io.Writer, s style) printer {
	if format == "json" {
		return &jsonPrinter{w: w}
	}
	return &tablePrinter{w: w, style: s}
}
