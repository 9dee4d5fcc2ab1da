package kafkawire

import "fmt"

// A KeyType is the kind of key in a FindCoordinator request, such as a group id or a transactional id. Source:
// FindCoordinatorRequest.json; Kafka's enum CoordinatorType.
type KeyType int8

const (
	// KeyTypeGroup is for group ids. Classic, consumer, share and streams groups all use this type, because they all
	// have the same kind of coordinator.
	KeyTypeGroup KeyType = 0
	// KeyTypeTransaction is for transactional ids. It needs FindCoordinator v1 (Kafka 0.11) or later.
	KeyTypeTransaction KeyType = 1
	// KeyTypeShare is for share partitions, whose keys have the form of a [SharePartition]. It needs FindCoordinator v6.
	// Kafka 3.9 added that version, but share partitions work only from Kafka 4.1 on. To look up a share group itself,
	// use KeyTypeGroup.
	KeyTypeShare KeyType = 2
)

// String returns "GROUP", "TRANSACTION" or "SHARE". For an unknown type, it returns a text such as "KEY_TYPE_9".
func (t KeyType) String() string {
	switch t {
	case KeyTypeGroup:
		return "GROUP"
	case KeyTypeTransaction:
		return "TRANSACTION"
	case KeyTypeShare:
		return "SHARE"
	}
	return fmt.Sprintf("KEY_TYPE_%d", int8(t))
}

// MinVersion returns the first version of FindCoordinator that can ask for this key type. ok is false if the type is
// unknown.
func (t KeyType) MinVersion() (v Version, ok bool) {
	switch t {
	case KeyTypeGroup:
		return 0, true
	case KeyTypeTransaction:
		return 1, true
	case KeyTypeShare:
		return 6, true
	}
	return 0, false
}
