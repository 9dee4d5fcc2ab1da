package service_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

func ExampleFinder() {
	kafka := kfake.MustCluster(kfake.NumBrokers(1)) // a fake cluster, in place of your brokers
	defer kafka.Close()

	config := pool.DefaultConfig()
	config.Bootstrap = kafka.ListenAddrs()
	cluster, err := pool.NewCluster(config)
	if err != nil {
		log.Panic(err)
	}
	cluster.Start()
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
