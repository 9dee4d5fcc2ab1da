package kafkatest

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
)

// A JVM needs half the CPU time to start if it loads Kafka's classes from a class data sharing archive. The first
// cluster of each Kafka version records which classes its brokers load, and Cluster.Close creates the archive next to
// the jars.

// classArchive returns the path of the JVM's class data sharing archive for a directory of jars. The path depends on
// the Java build, because an archive works only with the build that created it.
func (c *Cluster) classArchive(jars string) (path string, exists bool) {
	build := c.java
	if info, err := os.Stat(c.java); err == nil {
		build += info.ModTime().UTC().String()
	}
	path = fmt.Sprintf("%s-%08x.jsa", jars, crc32.ChecksumIEEE([]byte(build)))
	_, err := os.Stat(path)
	return path, err == nil
}

// classList returns the file in which the broker records the classes that it loads.
func (b *Broker) classList() string { return filepath.Join(b.dir, "classes") }

// recordClasses returns the JVM arguments that make the broker list the classes it loads, for a class data sharing
// archive. It returns nil if that archive already exists.
func (b *Broker) recordClasses(ctx context.Context) ([]string, error) {
	dir, err := jars(ctx, b.release)
	if err != nil {
		return nil, err
	}
	if _, exists := b.cluster.classArchive(dir); exists {
		return nil, nil
	}
	return []string{"-XX:DumpLoadedClassList=" + b.classList()}, nil
}

// archiveClasses creates the JVM's class data sharing archive for the broker's Kafka version, if there is none yet. The
// broker must have exited.
func (b *Broker) archiveClasses(ctx context.Context) error {
	dir, err := jars(ctx, b.release)
	if err != nil {
		return err
	}
	archive, exists := b.cluster.classArchive(dir)
	if exists {
		return nil
	}
	list, err := os.ReadFile(b.classList())
	if err != nil {
		return err
	}
	list = list[:bytes.LastIndexByte(list, '\n')+1] // a killed JVM may leave the last line incomplete
	if err := os.WriteFile(b.classList(), list, 0o644); err != nil {
		return err
	}
	// Write to a temporary directory first, so that other clusters never see an incomplete archive.
	work, err := os.MkdirTemp(filepath.Dir(archive), ".archive-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	made := filepath.Join(work, "classes.jsa")
	output, err := exec.CommandContext(ctx, b.cluster.java, "-Xshare:dump", "-XX:+UseSerialGC", "-XX:SharedClassListFile="+b.classList(),
		"-XX:SharedArchiveFile="+made, "-cp", filepath.Join(dir, "*")).CombinedOutput()
	if err != nil {
		return fmt.Errorf("archive the classes of Kafka %s: %w: %s", b.release.name, err, lastLines(output, 5))
	}
	return os.Rename(made, archive)
}
