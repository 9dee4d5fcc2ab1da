package rpc

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// longerTimeout returns the value of [suggest.Timeout]: four times the call's timeout, or as much as the service allows. It
// returns nil if the timeout can't be longer.
func (s *CoordinatorService) longerTimeout(timeout callTimeout) []string {
	used := min(cmp.Or(timeout.requested, s.cfg.DefaultTimeout), s.cfg.MaxTimeout)
	if timeout.length > used { // the call had no timeout of its own, and could wait until its gRPC deadline
		used = timeout.length.Truncate(time.Second) + time.Second
	}
	longer := min(max(4*used, s.cfg.DefaultTimeout), s.cfg.MaxTimeout)
	if longer <= used {
		return nil
	}
	return []string{fmt.Sprintf("%gs", longer.Seconds())}
}

// withSuggestions adds suggestions to a gRPC status, or replaces those that it has.
func withSuggestions(err error, set suggest.Set) error {
	if set == nil {
		return err
	}
	text, _ := json.Marshal(set) // it contains only strings
	return withMetadata(err, "", suggestions.MetadataKey, string(text))
}

// fillInTimeout gives [suggest.Timeout] its value in the status of a failed call. Each RPC defers it, because the code that
// builds a status doesn't know the call's timeout.
func (s *CoordinatorService) fillInTimeout(err *error, timeout callTimeout) {
	if *err == nil {
		return
	}
	var set suggest.Set
	for _, m := range suggestions.OfError(*err) {
		if m.GetField() == suggest.Timeout.Field {
			m.Values = s.longerTimeout(timeout)
		}
		set = append(set, suggest.Suggestion{Phrase: m.GetPhrase(), RPC: m.GetRpc(), Field: m.GetField(), Setting: m.GetSetting(), Values: m.GetValues()})
	}
	*err = withSuggestions(*err, set)
}
