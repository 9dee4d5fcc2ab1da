package partitions

import "github.com/coordsvc/coordsvc/kafkawire"

// This file has the words for an internal topic whose number of partitions has changed while the brokers ran. They
// must be the same in explanations and verdicts.

// RestartCost returns a clause that says what a restart of the brokers does to the keys of such a topic.
func RestartCost(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return "after a restart, open transactions would hang and old producers would not be fenced"
	case kafkawire.KeyTypeShare:
		return "after a restart, share groups would lose their offsets and acknowledgments"
	default:
		return "after a restart, consumer groups would lose their offsets"
	}
}

// ResizeAdvice returns the steps that keep as much as possible of the keys of such a topic.
func ResizeAdvice(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return "Before you restart a broker, let all transactions end, and stop their producers. Start them only after all brokers have restarted."
	case kafkawire.KeyTypeShare:
		return "Before you restart a broker, stop the consumers of share groups, and save their offsets. Restore these after all brokers have restarted."
	default:
		return "First stop the consumers and save the offsets of all groups. Then delete the groups, " +
			"so that brokers can't reload stale offsets later. Restore the offsets after all brokers have restarted."
	}
}

// ResizeManual and ResizeDoubt go with ResizeAdvice.
const (
	ResizeManual = "The commands are at " + ResizePage + "."
	ResizeDoubt  = "Skip these steps if a proxy adds a prefix to your ids and the partition count has never changed."
)
