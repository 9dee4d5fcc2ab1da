package kafkatest

import "context"

// ACLTool returns the command line that kafka-acls.sh runs. It is the tool of Kafka 3.7.2, because
// the jars of later brokers lack it. It works with brokers from 2.1 on.
func (c *Cluster) ACLTool(ctx context.Context) ([]string, error) {
	r, err := parseRelease("3.7.2")
	if err != nil {
		return nil, err
	}
	return c.javaCommand(ctx, r, nil, "kafka.admin.AclCommand")
}
