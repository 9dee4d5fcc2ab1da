package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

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

	// With less time than the first check, healthy brokers could seem not to respond. The call bypasses [page.call],
	// because its warnings and suggestions belong to a question that the user didn't ask.
	ctx, cancel := context.WithTimeout(p.r.Context(), p.timeout+doubleCheckTime)
	defer cancel()
	full, err := method(ctx, withoutExceptions(req))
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

// harmOf returns sentences that say why a check without exceptions did not pass.
func harmOf(full verdictResponse, err error) []string {
	const cannotTell = "coordsvc cannot tell what the exceptions put at risk"
	cause := full.GetSummary().GetCause()
	effects := full.GetSummary().GetEffects()

	switch {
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
