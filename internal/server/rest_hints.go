package server

import (
	"context"
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keysToCheck is how many keys of a POST are checked for likely mistakes. The first keys are enough, because a client
// that misreads its input file gets nearly every key wrong.
const keysToCheck = 100

// addKeyHint sets the hint in a lookup's REST response if a requested key looks like a mistake, such as
// several keys in one string.
func addKeyHint(ctx context.Context, _ http.ResponseWriter, resp proto.Message) error {
	call := restCallOf(ctx)
	keyHint := hintForURL
	if call.r.Method == http.MethodPost {
		keyHint = hintForBody
	}

	_, keys := requestedKeys(call.request)
	switch resp := resp.(type) {
	case *coordsvcv1.FindCoordinatorsResponse:
		resp.Hint = keyHint(keys)
	case *coordsvcv1.GetCoordinatorResponse:
		resp.Hint = keyHint(keys)
	}

	return nil
}

func hintForURL(keys []string) *string {
	warnings := keytext.Warnings(keys)
	if len(warnings) == 0 {
		return nil
	}

	w := warnings[0]
	if w.Advice == keytext.ListAdvice {
		w.Advice = "coordsvc treats it as one key. To look up several keys, repeat the parameter, as in /v1/coordinators?keys=a&keys=b"
	}

	return new(w.Text(keys[w.First]))
}

func hintForBody(keys []string) *string {
	warnings := keytext.JSONWarnings(keys[:min(len(keys), keysToCheck)])
	if len(warnings) == 0 {
		return nil
	}

	w := warnings[0]
	w.Count = 1 // only the first keys were checked, so a count of suspicious keys would mislead
	if w.Advice == keytext.ListAdvice {
		w.Advice = "coordsvc treats it as one key. To look up several keys, make each one a separate string in the array"
	}

	return new(w.Text(keys[w.First]))
}
