package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A clusterSize describes a simulated cluster whose topics have ten partitions, each with three replicas on random brokers.
type clusterSize struct {
	brokers            int32
	partitions, groups int
	acls               bool
}

func (size clusterSize) String() string {
	name := fmt.Sprintf("%d brokers, %d partitions", size.brokers, size.partitions)
	if size.acls {
		name += ", ACLs"
	}

	return name
}

func (size clusterSize) layout() democluster.Layout {
	const perTopic = 10

	layout := democluster.Large(size.brokers, size.partitions/perTopic, 1, size.groups)
	random := rand.New(rand.NewPCG(1, 0))
	byTopic := map[string][]kafkawire.MetadataPartition{}
	byBroker := map[int32][]kafkawire.LogDirTopic{}

	for _, topic := range layout.Topics {
		stored := map[int32][]int32{}
		for index := range int32(perTopic) {
			replicas := size.drawReplicas(random)
			byTopic[topic.Name] = append(byTopic[topic.Name], kafkawire.MetadataPartition{Partition: index, Leader: replicas[0], Replicas: replicas, ISR: replicas})
			for _, node := range replicas {
				stored[node] = append(stored[node], index)
			}
		}

		for node, indexes := range stored {
			byBroker[node] = append(byBroker[node], kafkawire.LogDirTopic{Name: topic.Name, Partitions: indexes})
		}
	}

	layout.Alter = func(node int32, resp kafkawire.Response) {
		switch resp := resp.(type) {
		case *kafkawire.MetadataResponse:
			for n, topic := range resp.Topics {
				if !topic.Internal {
					resp.Topics[n].Partitions = byTopic[topic.Name]
				}
			}
		case *kafkawire.DescribeLogDirsResponse:
			resp.Dirs[0].Topics = byBroker[node]
		case *kafkawire.DescribeACLsResponse:
			if size.acls {
				resp.ErrorCode = kafkawire.ErrNone
			}
		}
	}

	return layout
}

func (size clusterSize) drawReplicas(random *rand.Rand) (replicas []int32) {
	for len(replicas) < 3 {
		if node := 1 + random.Int32N(size.brokers); !slices.Contains(replicas, node) {
			replicas = append(replicas, node)
		}
	}

	return replicas
}
