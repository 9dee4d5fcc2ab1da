package service

import (
	"fmt"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const shareKeyHint = ", for example orders:nT3i4OXyR0mr0my1RZx9pQ:0; to look up a share group, use key type GROUP"

// CheckKey returns why the key cannot be asked for as type t, or nil. What passes
// can be encoded in every FindCoordinator version that carries the type.
func CheckKey(t kafkawire.KeyType, key string) error {
	if len(key) > kafkawire.MaxKeyLength {
		return fmt.Errorf("key %s is too long; Kafka accepts at most %d bytes", partitions.QuoteKey(key), kafkawire.MaxKeyLength)
	}
	if !utf8.ValidString(key) {
		return fmt.Errorf("key %s is not valid UTF-8", partitions.QuoteKey(key))
	}
	if t == kafkawire.KeyTypeShare {
		if _, err := kafkawire.ParseSharePartition(key); err != nil {
			return fmt.Errorf("%w%s", err, shareKeyHint)
		}
	}
	return nil
}
