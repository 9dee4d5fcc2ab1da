package config

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressMapParsesHostPortPairsAndRejectsInvalidOnes(t *testing.T) {
	var s Settings
	setting := find(table, "kafka.address-map")
	require.NoError(t, setting.assign(&s, raw{text: "Kafka-0.kafka:9092 = 127.0.0.1:19092, [::1]:1=b:2"}))
	require.Equal(t, map[string]string{"kafka-0.kafka:9092": "127.0.0.1:19092", "[::1]:1": "b:2"}, s.Kafka.Targets())
	for text, says := range map[string]string{"a:1": "is not host:port=host:port", "a=b:2": "has no port", "a:1=HOST:PORT": "PORT", "a:1=b:2,A:1=c:3": "two targets"} {
		require.ErrorContains(t, setting.assign(&s, raw{text: text}), says)
	}
}

func TestProxyCredentialsAreHiddenWhenTheSettingIsPrintedOrRejected(t *testing.T) {
	setting := find(table, "kafka.proxy")
	for text, valid := range map[string]bool{
		"ada:s3cret@p:1080": true, "socks5://ada:s3cret@p:1080/": true, "SOCKS5H://ada:s3cret@p:1080": true, "p:1080": true,
		"http://ada:s3cret@p:1080": false, "ada:s3cret@p": false, "ada:s3cret/1@p:1080": false, "ada:s3cret": false,
	} {
		var l Loaded
		err := setting.assign(&l.Settings, raw{text: text})
		require.Equal(t, valid, err == nil, "%s: %v", text, err)
		require.NotRegexp(t, "ada|s3cret", fmt.Sprint(err, l.entry(setting).Value))
		if valid {
			require.Equal(t, "p:1080", l.Kafka.ProxyURL().Host)
		}
	}
}

func TestSettingNamesInErrorMessagesIncludeTheClusterName(t *testing.T) {
	l := &Loaded{Cluster: "kafka"}
	const addresses = " kafka.proxy:1080 kafka.brokers.example my-kafka.proxy"
	const want = "check clusters.kafka.brokers, clusters.kafka.tls.* and clusters.kafka.tls.ca-file." + addresses
	require.Equal(t, want, l.OwnNames("check kafka.brokers, kafka.tls.* and kafka.tls.ca-file."+addresses))
	require.Equal(t, want, l.OwnNames(want))
}
