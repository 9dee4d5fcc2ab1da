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

// A JVM that maps Kafka's classes from an archive starts with half of the CPU time. The first cluster of a
// release records the classes that its brokers load, and Close makes the archive beside the jars.

// classArchive returns the path of the archive for a folder of jars. An archive fits only one build of Java.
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

// recordClasses returns the arguments that make the broker write its classList, or none if the archive exists.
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

// archiveClasses makes the archive for the broker's release, unless it exists. The broker must have ended.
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
	list = list[:bytes.LastIndexByte(list, '\n')+1] // a kill can cut the last line
	if err := os.WriteFile(b.classList(), list, 0o644); err != nil {
		return err
	}
	// Another cluster must never see half of an archive.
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
