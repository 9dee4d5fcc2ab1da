package kerberos

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// fixedDNS is a fake resolver that returns the same IP address, reverse name and canonical name for every host.
type fixedDNS struct{ reverse, canonical string }

func (fixedDNS) LookupHost(context.Context, string) ([]string, error) {
	return []string{"192.0.2.1"}, nil
}

func (d fixedDNS) LookupAddr(context.Context, string) ([]string, error) {
	return []string{d.reverse}, nil
}

func (d fixedDNS) LookupCNAME(context.Context, string) (string, error) { return d.canonical, nil }

func (fixedDNS) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, &net.DNSError{IsNotFound: true}
}

func TestBrokerHostNameIsCanonicalizedAsKrb5ConfSays(t *testing.T) {
	const long = "kafka1.corp.test"
	usual := fixedDNS{reverse: "Kafka1.corp.test.", canonical: long + "."}

	for name, c := range map[string]struct {
		host, mode string
		dns        resolver
		want       []string
	}{
		"short name":         {"kafka1", "", usual, []string{long, "kafka1"}},
		"capitals":           {"KAFKA1", "true", usual, []string{long, "kafka1", "KAFKA1"}},
		"only reverse":       {"kafka1", "", fixedDNS{reverse: long}, []string{long, "kafka1"}},
		"only search domain": {"kafka1", "", fixedDNS{canonical: long}, []string{long, "kafka1"}},
		"part of the domain": {"kafka1.corp", "", usual, []string{"kafka1.corp", long}},
		"full name":          {long, "", usual, []string{long}},
		"alias":              {"kafka", "", usual, []string{"kafka"}},
		"off":                {"kafka1", "False # no DNS", nil, []string{"kafka1"}},
		"fallback":           {"kafka1", "fallback", usual, []string{"kafka1", long}},
		"IP address":         {"192.0.2.1", "false", usual, []string{"192.0.2.1", long}},
	} {
		conf := &conf{profile{values: map[string][]string{pathOf("libdefaults", "dns_canonicalize_hostname"): {c.mode}}}}
		require.Equal(t, c.want, slices.Collect(conf.namesOf(c.host, &queries{resolver: c.dns, watch: new(dns.Watch)})), name)
	}
}

func TestKerberosDomainNameSettingOverridesTheHostInTheServicePrincipal(t *testing.T) {
	settings := settingsFor(t, "", refusingKDC(t, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN))
	settings.DomainName = "all.test"
	settings.TicketCacheFile = write(t, t.TempDir(), "cache", string(kafkatest.TicketCache("app@A.TEST", someKey, time.Now().Add(time.Hour))))
	_, err := newClient(t, settings).Begin(t.Context(), "kafka1.test")
	require.ErrorContains(t, err, "principal kafka/all.test@A.TEST;")
}
