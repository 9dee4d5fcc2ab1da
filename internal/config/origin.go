package config

import "fmt"

// A Source is a kind of place that sets values, such as the environment. A greater Source overrides a lesser one.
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
	// Setting says which name the mistake is about. For a bad broker address, it is "kafka.brokers". For a misspelled
	// setting, it is the misspelling. For a mistake in a Kafka client file, it can be Kafka's name, such as
	// "security.protocol". For an unreadable settings file, it is empty.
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
