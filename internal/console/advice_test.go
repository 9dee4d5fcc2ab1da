package console

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAdviceIsRewordedWithoutFlags(t *testing.T) {
	for message, want := range map[string]string{
		"You can add --ignore-broker 14,15 to proceed.":            "You can add an exception for brokers 14 and 15 to proceed.",
		"Or add --ignore-topic a.b --ignore-topic=-c to accept it": "Or add an exception for topic a.b and for topic -c to accept it",
		"Or add --ignore-topic PATTERN to accept the risk.":        `Or list them under "Ignore topics" to accept the risk.`,
		"--ignore-broker doesn't cover a partition":                "An exception for a broker doesn't cover a partition",
		"Accept the risk with --ignore-quorum or --no-strict.":     "Accept the risk with an exception for the controller quorum.",
		"Grant it. To proceed anyway, add --no-strict.":            "Grant it.",
		"Then add --ignore-partition-count.":                       "Then add an exception for the partition count.",
		"Try again with a longer --timeout.":                       "Try again with a longer timeout.",
		`Topic "--ignore-quorum" and group a--ignore-broker`:       `Topic "--ignore-quorum" and group a--ignore-broker`,
	} {
		assert.Equal(t, want, withoutFlags(message))
	}
}
