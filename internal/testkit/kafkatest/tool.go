package kafkatest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A script is one of the commands in Kafka's bin directory. Most of their main classes have moved from the broker's jar
// to the kafka-tools jar, in various Kafka versions.
type script struct {
	oldClass string
	moved    []int // the Kafka version that introduced newClass; nil if the class has never moved
	newClass string
}

var scripts = map[string]script{
	"kafka-acls.sh":                {"kafka.admin.AclCommand", []int{4, 0}, "AclCommand"},
	"kafka-cluster.sh":             {"kafka.tools.ClusterTool", []int{3, 5}, "ClusterTool"},
	"kafka-consumer-groups.sh":     {"kafka.admin.ConsumerGroupCommand", []int{3, 8}, "consumer.group.ConsumerGroupCommand"},
	"kafka-leader-election.sh":     {"kafka.admin.LeaderElectionCommand", []int{3, 7}, "LeaderElectionCommand"},
	"kafka-reassign-partitions.sh": {"kafka.admin.ReassignPartitionsCommand", []int{3, 7}, "reassign.ReassignPartitionsCommand"},
	"kafka-share-groups.sh":        {oldClass: "org.apache.kafka.tools.consumer.group.ShareGroupCommand"},
	"kafka-storage.sh":             {oldClass: "kafka.tools.StorageTool"},
	"kafka-topics.sh":              {"kafka.admin.TopicCommand", []int{3, 7}, "TopicCommand"},
}

func (s script) class(r release) string {
	if s.moved != nil && r.atLeast(s.moved...) {
		return "org.apache.kafka.tools." + s.newClass
	}
	return s.oldClass
}

// Tools returns the Java command line for each of Kafka's scripts, by script name, such as kafka-topics.sh. The tools
// come from the oldest Kafka version in the cluster. Like the scripts, they log at level WARN to standard error.
func (c *Cluster) Tools(ctx context.Context) (map[string][]string, error) {
	r := c.oldest
	r.withTools = true
	logging, err := c.toolLogging()
	if err != nil {
		return nil, err
	}
	tools := map[string][]string{}
	for name, s := range scripts {
		if tools[name], err = c.javaCommand(ctx, r, logging, s.class(r)); err != nil {
			return nil, err
		}
	}
	return tools, nil
}

// toolLogging writes the log settings of the tools, and returns the JVM arguments that select them.
func (c *Cluster) toolLogging() ([]string, error) {
	quiet := strings.NewReplacer("INFO", "WARN", `<Console name="out"`, `<Console name="out" target="SYSTEM_ERR"`)
	log4j := filepath.Join(c.dir, "tools-"+log4jFile)
	log4j2 := filepath.Join(c.dir, "tools-"+log4j2File)
	files := map[string]string{log4j: log4jSettings + "log4j.appender.out.Target=System.err\n", log4j2: log4j2Settings}
	for file, text := range files {
		if err := os.WriteFile(file, []byte(quiet.Replace(text)), 0o644); err != nil {
			return nil, fmt.Errorf("log settings for Kafka's tools: %w", err)
		}
	}
	return []string{"-Dlog4j.configuration=file:" + log4j, "-Dlog4j2.configurationFile=" + log4j2}, nil
}
