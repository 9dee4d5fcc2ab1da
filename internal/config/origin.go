package config

import "fmt"

// A Source says where a setting's value came from, such as the environment or a flag. A Source with a higher number
// overrides one with a lower number.
type Source int

// These are the sources, from the lowest precedence (weakest) to the highest (strongest).
const (
	SourceDefault    Source = iota
	SourceProperties        // the file of kafka.properties-file or kafka.sasl.jaas-file
	SourceFile
	SourceEnv
	SourceFlag
)

func (s Source) String() string {
	return [...]string{"default", "file", "file", "environment", "flag"}[s]
}

// Origin is the place that sets a value.
type Origin struct {
	Source Source
	// Name is the flag with its dashes, the variable, or the file and line (coordsvc.yaml:12).
	// It is empty for a default.
	Name string
}

// String describes the origin for messages, for example "flag --kafka-brokers" or "file coordsvc.yaml:12".
func (o Origin) String() string {
	if o.Name == "" {
		return o.Source.String()
	}
	return o.Source.String() + " " + o.Name
}

// Error is one mistake in the settings.
type Error struct {
	// Setting is the name of the setting that has the mistake. For a bad broker address, it is "kafka.brokers". If the name
	// itself is misspelled, it is the name as the user wrote it. For a mistake in a Kafka client file, it can be Kafka's
	// name, such as "security.protocol". For an unreadable settings file, it is empty.
	Setting string
	Origin  Origin
	Reason  string
}

func (e *Error) Error() string {
	switch {
	case e.Setting == "":
		return fmt.Sprintf("%s: %s", e.Origin, e.Reason)
	case e.Origin.Name == "":
		return fmt.Sprintf("%s: %s", e.Setting, e.Reason)
	default:
		return fmt.Sprintf("%s (%s): %s", e.Setting, e.Origin, e.Reason)
	}
}
