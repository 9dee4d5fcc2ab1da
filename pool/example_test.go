package pool_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

func ExampleCluster() {
	kafka := kfake.MustCluster(kfake.NumBrokers(3)) // a fake cluster, in place of your brokers
	defer kafka.Close()

	cluster, err := pool.NewCluster(pool.Config{Bootstrap: kafka.ListenAddrs()})
	if err != nil {
		log.Panic(err)
	}
	defer cluster.Close(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	lease, err := cluster.Acquire(ctx, pool.Want{}) // any broker
	if err != nil {
		log.Panic(err)
	}
	defer lease.Release()

	var resp kafkawire.MetadataResponse
	if err := lease.Do(ctx, new(kafkawire.MetadataRequest), &resp); err != nil {
		log.Panic(err)
	}
	fmt.Println(len(resp.Brokers), "brokers")
	// Output: 3 brokers
}
