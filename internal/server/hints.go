package server

import (
	"context"
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// addKeyHint sets the field hint of a lookup whose keys came in the URL, where a list easily turns into one key. Bulk
// lookups use POST or gRPC, and don't pay for the check.
func addKeyHint(ctx context.Context, _ http.ResponseWriter, resp proto.Message) error {
	call := restCallOf(ctx)
	if call.r.Method == http.MethodPost {
		return nil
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

func keyHint(keys []string) *string {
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
