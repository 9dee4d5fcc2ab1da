package service

import (
	"errors"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Result is what was learned of one key.
type Result struct {
	Key string
	// Coordinator is set where Err is nil.
	Coordinator Coordinator
	Err         *LookupError
	// APIVersion is the FindCoordinator version of the answer and AnsweredBy the
	// host:port of the broker that gave it; zero and empty where none did.
	APIVersion kafkawire.Version
	AnsweredBy string

	final        bool // a later result does not replace it
	forPartition bool // the broker has no authorizer, so it returns the same for all keys of the partition
}

// Coordinator is a broker as it advertises itself on the listener that was asked.
type Coordinator struct {
	Host   string
	NodeID int32
	Port   int32
}

// LookupError says why a key has no coordinator. One value may be shared by the
// results of many keys, so it does not name the key; Message does. Compare Result.Err with
// nil before you assign it to a variable of type error.
type LookupError struct {
	Contract
	// Detail is what was seen: the error of the connection, or the text that the
	// broker sent where it says anything.
	Detail string
	// doubted means that the broker may have refused the session, not the key; see doubtRefusals.
	doubted bool
}

// Error returns the reason, its meaning, and the detail.
func (e *LookupError) Error() string {
	text := string(e.Reason) + ": " + strings.NewReplacer("%[1]s", "the internal topic", "%[2]s", "the key").Replace(e.Happened)
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	return text
}

func failure(r Reason, detail string) *LookupError {
	return &LookupError{Contract: ContractOfReason(r), Detail: detail}
}

// timeoutFailure returns DEADLINE_EXCEEDED. If err names a quota, the quota replaces the detail and the general advice.
func timeoutFailure(err error, detail string) *LookupError {
	e := failure(ReasonDeadlineExceeded, detail)
	if quota, ok := errors.AsType[*pool.QuotaError](err); ok {
		e.Happened = "the call ran out of time"
		e.Detail = quota.Error()
		e.Do = quota.Advice()
	}
	return e
}

// Message says what happened, to which key, seen from where, and what to do.
func (e *LookupError) Message(t kafkawire.KeyType, key, answeredBy string) string {
	var b strings.Builder
	b.WriteString(partitions.NameKey(t, key))
	b.WriteString(": ")
	if e.Happened == "" { // see contractOf
		b.WriteString(e.Detail)
		b.WriteString(" (" + string(e.Reason) + ")")
		return b.String()
	}
	b.WriteString(fill(e.Happened, t, key))
	b.WriteString(" (")
	b.WriteString(string(e.Reason))
	if answeredBy != "" {
		b.WriteString(" from ")
		b.WriteString(answeredBy)
	}
	b.WriteString(")")
	if e.Detail != "" {
		b.WriteString(": ")
		b.WriteString(e.Detail)
	}
	b.WriteString("; ")
	b.WriteString(fill(e.Do, t, key))
	return b.String()
}

// fill puts the internal topic (%[1]s) and the quoted key (%[2]s) into a sentence.
func fill(sentence string, t kafkawire.KeyType, key string) string {
	if !strings.Contains(sentence, "%[") {
		return sentence
	}
	return strings.NewReplacer("%[1]s", partitions.Topic(t), "%[2]s", partitions.QuoteKey(key)).Replace(sentence)
}
