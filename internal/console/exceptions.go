package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// passesWithExceptions reports whether a check has passed, and may owe that to the page's exceptions.
func (p *page) passesWithExceptions(resp verdictResponse) bool {
	return len(resp.GetReasons()) == 0 && p.HasExceptions()
}

// showExceptions adds to the answer what the user accepts, if [page.passesWithExceptions] is true of resp. A response says
// nothing about the state of what it has ignored, so showExceptions repeats the check without the exceptions.
func (p *page) showExceptions[Req request, Resp verdictResponse](a *answer, method rpc[Req, Resp], req Req, resp Resp) {
	// The summary has a sentence about the ignored things among its effects, if that sentence is too long for a headline.
	ignored := resp.GetIgnored().GetSummary()
	if ignored != "" {
		a.Effects = slices.DeleteFunc(slices.Clone(a.Effects), func(effect string) bool { return strings.HasSuffix(effect, ignored+".") })
	}

	full, err := p.checkWithoutExceptions(method, req)
	passes := err == nil && len(full.GetReasons()) == 0
	if passes && len(full.GetNotChecked()) <= len(resp.GetNotChecked()) {
		if ignored != "" {
			a.Cause = "The exceptions make no difference, because the check also passes without them."
		}
		return
	}

	a.Tone = warn
	a.Alarm = true
	a.Headline.Before += ", with exceptions"
	if ignored != "" {
		a.Cause = "This check ignored " + ignored + "."
	}
	a.Accepted = harmOf(full, err)
	a.Effects = slices.DeleteFunc(slices.Clone(a.Effects), func(effect string) bool { return slices.Contains(a.Accepted, effect) })
}

// latestSecondCheck is how far into its time a page may begin a second check. It leaves that check a whole timeout before
// the server's own deadlines end the response.
const latestSecondCheck = 15 * time.Second

var errTooLateToCheck = errors.New("too late for a second check")

// checkWithoutExceptions gives the check a timeout of its own, because with only the rest of the page's time, healthy
// brokers could seem not to respond. It bypasses [page.call], because the warnings and suggestions of the response belong to
// a question that the user didn't ask.
func (p *page) checkWithoutExceptions[Req request, Resp any](method rpc[Req, Resp], req Req) (resp Resp, err error) {
	if time.Since(p.began) > latestSecondCheck {
		return resp, errTooLateToCheck
	}

	ctx, cancel := context.WithTimeout(p.r.Context(), p.timeout+doubleCheckTime)
	defer cancel()
	return method(ctx, withoutExceptions(req))
}

// harmOf returns sentences that say why a check without exceptions did not pass.
func harmOf(full verdictResponse, err error) []string {
	const cannotTell = "coordsvc cannot tell what the exceptions put at risk"
	cause := full.GetSummary().GetCause()
	effects := full.GetSummary().GetEffects()

	switch {
	case errors.Is(err, errTooLateToCheck):
		return []string{cannotTell + ", because Kafka responds too slowly for a second check."}
	case err != nil:
		return []string{cannotTell + ", because the check fails without them."}
	case cause == "":
		return effects
	case slices.ContainsFunc(full.GetReasons(), (*coordsvcv1.StopReason).GetKnown):
		return append([]string{sentence(cause)}, effects...)
	default: // the cause may call coordsvc "it", so name coordsvc first
		return append([]string{cannotTell + ", because " + cause + "."}, effects...)
	}
}

func withoutExceptions[Req request](req Req) Req {
	req = proto.CloneOf(req)
	for _, name := range exceptions {
		req.ProtoReflect().Clear(fieldOf(req, name))
	}
	return req
}

// healthyHeadline returns the start page's headline for a healthy cluster. Unlike the headline in the response, it leaves
// out what the check has ignored.
func (p *page) healthyHeadline(resp *coordsvcv1.IsWholeResponse) headline {
	text := "The cluster is healthy"
	if name := cmp.Or(p.Cluster.GetName(), resp.GetClusterId()); name != "" {
		text = "Cluster " + name + " is healthy"
	}
	if len(resp.GetNotChecked()) > 0 {
		text += ", as far as coordsvc can tell"
	}
	return plainHeadline(text)
}
