package drill

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const (
	writeMillis    = 1500 // how long a broker waits for the replicas of a write
	requestTimeout = 2 * time.Second
)

// send sends one request to a broker, without a retry. Each call opens its own connection, because on a shared one a slow
// response would delay the responses to other calls.
func send[Response kmsg.Response](b *kafkatest.Broker, request kmsg.Request, options ...kgo.Opt) (Response, error) {
	var none Response
	versions := kversion.V2_8_0() // newer API versions identify topics by id instead of by name
	versions.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 1)
	defaults := []kgo.Opt{
		kgo.SeedBrokers(b.Addr()),
		kgo.MaxVersions(versions),
		kgo.ProduceRequestTimeout(writeMillis * time.Millisecond),
		kgo.DisableClientMetrics(),
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	client, err := kgo.NewClient(slices.Concat(defaults, options, []kgo.Opt{kgo.WithContext(ctx)})...)
	if err != nil {
		return none, err
	}
	defer client.Close()

	response, err := client.SeedBrokers()[0].Request(ctx, request)
	if err != nil {
		return none, fmt.Errorf("%s to broker %d: %w", kmsg.NameForKey(request.Key()), b.ID, cmp.Or(ctx.Err(), err))
	}
	return response.(Response), nil
}

// A topicPartition identifies one partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

func (p topicPartition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// A metadataView is the cluster as one broker describes it in its Metadata response.
type metadataView struct {
	brokers    []int32
	controller int32 // with KRaft, an arbitrary broker, which forwards requests to the controller
	partitions map[topicPartition]kmsg.MetadataResponseTopicPartition
}

func metadataAt(b *kafkatest.Broker) (metadataView, error) {
	response, err := send[*kmsg.MetadataResponse](b, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return metadataView{}, err
	}
	l := metadataView{controller: response.ControllerID, partitions: map[topicPartition]kmsg.MetadataResponseTopicPartition{}}
	for _, broker := range response.Brokers {
		l.brokers = append(l.brokers, broker.NodeID)
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			l.partitions[topicPartition{*t.Topic, p.Partition}] = p
		}
	}
	return l, nil
}

// produce writes one record. It uses acks=all, unless the options include kgo.RequiredAcks.
func produce(b *kafkatest.Broker, p topicPartition, key, value []byte, options ...kgo.Opt) error {
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.TimeoutMillis = writeMillis
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      p.topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.partition, Records: batchOf(key, value)}},
	}}
	response, err := send[*kmsg.ProduceResponse](b, request, options...)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func batchOf(key, value []byte) []byte {
	const lengthAt, crcAt = 8, 17 // byte offsets of the length and the CRC; both cover the rest of the batch
	record := kmsg.Record{Key: key, Value: value}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: record.AppendTo(nil),
	}
	raw := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[lengthAt:], uint32(len(raw[lengthAt+4:])))
	binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

// fetch returns the record batches of a partition from offset 0. It sends one Fetch request, with a limit of 16 MiB.
func fetch(b *kafkatest.Broker, p topicPartition) ([]byte, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = p.partition
	partition.PartitionMaxBytes = 16 << 20
	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = -1
	request.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := send[*kmsg.FetchResponse](b, request)
	if err != nil {
		return nil, err
	}
	fetched := response.Topics[0].Partitions[0]
	return fetched.RecordBatches, kerr.ErrorForCode(fetched.ErrorCode)
}

// listOffset returns the offset for a timestamp in the broker's own replica, even if the broker is only a follower.
func listOffset(b *kafkatest.Broker, p topicPartition, timestamp int64) (int64, error) {
	const debuggingReplica = -2
	request := kmsg.NewPtrListOffsetsRequest()
	request.ReplicaID = debuggingReplica
	request.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      p.topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p.partition, CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}
	response, err := send[*kmsg.ListOffsetsResponse](b, request)
	if err != nil {
		return 0, err
	}
	listed := response.Topics[0].Partitions[0]
	return listed.Offset, kerr.ErrorForCode(listed.ErrorCode)
}

// commit commits an offset of a group, and reads it back.
func commit(b *kafkatest.Broker, group string, offset int64) error {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = group
	request.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic:      offsetsTopic, // any topic that exists
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	committed, err := send[*kmsg.OffsetCommitResponse](b, request)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode); err != nil {
		return err
	}

	read, err := send[*kmsg.OffsetFetchResponse](b, &kmsg.OffsetFetchRequest{Group: group})
	if err != nil {
		return err
	}
	if len(read.Topics) == 0 || read.Topics[0].Partitions[0].Offset != offset {
		return fmt.Errorf("the committed offset does not come back (error code %d)", read.ErrorCode)
	}
	return nil
}

// initProducer sends InitProducerId, which makes the transaction coordinator write a new epoch for the transactional id.
func initProducer(b *kafkatest.Broker, id string) error {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID = &id
	request.TransactionTimeoutMillis = writeMillis
	response, err := send[*kmsg.InitProducerIDResponse](b, request)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
