package kafkatest

import (
	"bytes"
	"errors"
	"os"
	"slices"
)

// lostBootstrapRecords reports whether a new KRaft cluster is running with the oldest metadata.version by accident.
// This happens with Kafka 3.x on a busy machine, if the first quorum leader resigns before it has committed the
// bootstrap records that the storage tool wrote. Such a cluster lacks features, such as SCRAM.
func (c *Cluster) lostBootstrapRecords() bool {
	return slices.ContainsFunc(c.nodes, func(b *Broker) bool {
		log, err := os.ReadFile(b.Log())
		return err == nil && bytes.Contains(log, []byte("No metadata.version feature level record was found"))
	})
}

// eraseNodes kills all nodes, and deletes their data and logs.
func (c *Cluster) eraseNodes() (err error) {
	for _, b := range c.nodes {
		b.Kill()
		err = errors.Join(err, os.RemoveAll(b.dir), os.Mkdir(b.dir, 0o755))
	}
	return err
}
