package kafkatest

import "context"

// ACLTool returns the command line that kafka-acls.sh runs. It is the tool of Kafka 3.7.2, because
// the jars of later brokers lack it. It works with brokers from 2.1 on.
func (c *Cluster) ACLTool(ctx context.Context) ([]string, error) {
	return c.tool(ctx, "kafka.admin.AclCommand")
}

// GroupsTool is ACLTool for kafka-consumer-groups.sh.
func (c *Cluster) GroupsTool(ctx context.Context) ([]string, error) {
	return c.tool(ctx, "kafka.admin.ConsumerGroupCommand")
}

func (c *Cluster) tool(ctx context.Context, class string) ([]string, error) {
	r, err := parseRelease("3.7.2")
	if err != nil {
		return nil, err
	}
	return c.javaCommand(ctx, r, []string{"-Dlog4j.configuration=none"}, class) // keeps the log out of the output
}
