package partitions

import "github.com/coordsvc/coordsvc/kafkawire"

// This file has the messages about an internal topic whose partition count changed while the brokers were running. The
// commands "explain", "ok-to-stop" and "is-whole" share these messages, so that their advice is consistent.

// RestartCost returns a clause that says what restarting a broker would break, now that the internal topic for key type t
// has gained partitions. The clause is part of the warning about that change.
func RestartCost(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return "restarting a broker would leave open transactions hanging and old producers unfenced"
	case kafkawire.KeyTypeShare:
		return "restarting a broker would make share groups lose their offsets and acknowledgments"
	default:
		return "restarting a broker would make consumer groups lose their offsets"
	}
}

// ResizeAdvice returns the steps to take after the partition count of an internal topic has changed. The steps aim to lose
// as few offsets or transactions as possible.
func ResizeAdvice(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeTransaction:
		return "Before you restart a broker, let all transactions end, and stop their producers. Start them only after all brokers have restarted."
	case kafkawire.KeyTypeShare:
		return "Before you restart a broker, stop the consumers of share groups, and save their offsets. Restore these after all brokers have restarted."
	default:
		return "To repair the topic, first stop the consumers and save the offsets of all groups. Then delete the groups, " +
			"so that their stale offsets can't be reloaded. Finally, restart all brokers and restore the offsets."
	}
}

// These sentences are part of the advice about a changed partition count. ResizeManual links to the repair steps, and
// ResizeDoubt explains a possible false alarm.
const (
	ResizeManual = "The steps of the repair are at " + ResizePage + "."
	ResizeDoubt  = "A proxy that adds a prefix to group ids or transactional ids can also make it look as if partitions were added. If you use such a proxy and nobody has added partitions, there is nothing to fix."
)
