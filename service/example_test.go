package service_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// A result is what Kafka reports, so it can name a broker that is down, until Kafka has elected a new leader. Kafka also
// names a coordinator for a group that doesn't exist.
func ExampleFinder() {
	kafka := kfake.MustCluster(kfake.NumBrokers(1)) // a fake cluster, in place of your brokers
	defer kafka.Close()

	cluster, err := pool.NewCluster(pool.Config{Bootstrap: kafka.ListenAddrs()})
	if err != nil {
		log.Panic(err)
	}
	defer cluster.Close(context.Background())
	finder := service.NewFinder(cluster, service.FinderConfig{})
	defer finder.Close(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	results, err := finder.Find(ctx, kafkawire.KeyTypeGroup, []string{"orders", "billing"})
	if err != nil {
		log.Panic(err)
	}
	for _, r := range results {
		if r.Err != nil {
			fmt.Printf("%s: %v\n", r.Key, r.Err)
			continue
		}
		fmt.Printf("%s: broker %d\n", r.Key, r.Coordinator.NodeID)
	}
	// Output:
	// orders: broker 0
	// billing: broker 0
}

// This program looks up two consumer groups on brokers that require TLS and a SCRAM login.
func Example_production() {
	caPEM, err := os.ReadFile(os.Getenv("KAFKA_CA_FILE"))
	if err != nil {
		log.Panic(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(caPEM) {
		log.Panic("KAFKA_CA_FILE has no certificate")
	}

	brokers := strings.Split(os.Getenv("KAFKA_BROKERS"), ",") // such as kafka-1.example:9093,kafka-2.example:9093
	config := pool.Config{Bootstrap: brokers}
	config.TLS = func() *tls.Config { return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12} }
	config.SASL = &pool.SASL{
		Mechanism: pool.MechanismScramSHA512,
		Username:  os.Getenv("KAFKA_USERNAME"),
		Credential: func(context.Context) (string, error) { // runs for each login, so a new password needs no restart
			password, err := os.ReadFile(os.Getenv("KAFKA_PASSWORD_FILE"))
			return strings.TrimRight(string(password), "\r\n"), err
		},
	}

	// Create the pool and the Finder once, and share them between all lookups.
	cluster, err := pool.NewCluster(config)
	if err != nil {
		log.Panic(err)
	}
	defer cluster.Close(context.Background())
	finder := service.NewFinder(cluster, service.FinderConfig{})
	defer finder.Close(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	results, err := finder.Find(ctx, kafkawire.KeyTypeGroup, []string{"orders", "billing"})
	if err != nil {
		log.Panic(err)
	}
	for _, r := range results {
		if r.Err != nil {
			fmt.Printf("%s: %v\n", r.Key, r.Err)
			continue
		}
		fmt.Printf("%s: broker %d\n", r.Key, r.Coordinator.NodeID)
	}
}
