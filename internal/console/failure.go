package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// failureHeadlines holds the headlines of error pages. page.failure tries three keys for an error, in this order: the
// "cause" in the metadata of its ErrorInfo, the reason in its ErrorInfo, and its gRPC code.
var failureHeadlines = map[string]string{
	auth.CauseNoCredentials:          "Sign in",
	auth.CauseExpiredToken:           "Your token has expired",
	auth.CauseCertificateRefused:     "coordsvc does not accept your certificate",
	auth.CauseSubjectNotAllowed:      "coordsvc does not accept your certificate",
	auth.CauseTokenSubjectNotAllowed: "You are not allowed to use this service",
	auth.CauseIssuerUnreachable:      "coordsvc cannot check your token now",

	"OVERLOADED":           "coordsvc is overloaded",
	"REQUEST_TOO_LARGE":    "The list is too large",
	"HEADERS_TOO_LARGE":    "The link is too long",
	"UNSUPPORTED_KEY_TYPE": "The brokers do not support this key type",
	"DEADLINE_EXCEEDED":    "Kafka did not respond in time",

	codes.Unauthenticated.String():  "coordsvc does not accept this token",
	codes.PermissionDenied.String(): "This request is not allowed",
	codes.InvalidArgument.String():  "The request is not valid",
	codes.NotFound.String():         "There is no such page",
}

// A refusalError reports a mistake in the user's input. It carries the headline and the advice for the error page, and the
// parameter that has the mistake, if that is known.
type refusalError struct{ headline, advice, field string }

func (e *refusalError) Error() string { return e.headline }

// GRPCStatus lets status.Convert treat the error as INVALID_ARGUMENT.
func (e *refusalError) GRPCStatus() *status.Status {
	return status.New(codes.InvalidArgument, e.advice)
}

// failure converts err into an [answer], which the page shows in place of a result.
func (p *page) failure(err error) *answer {
	s := status.Convert(err)
	errorInfo := apicodec.Detail[errdetails.ErrorInfo](s)
	cause := causeOf(err)
	a := &answer{
		Tone: bad, Cause: sentence(strings.TrimPrefix(s.Message(), "cluster "+p.Cluster.GetName()+": ")),
		Headline: plainHeadline(cmp.Or(failureHeadlines[cause], failureHeadlines[errorInfo.GetReason()], failureHeadlines[s.Code().String()], "The request failed")),
	}

	p.addSuggestions(a, suggestions.OfError(err))

	var refusal *refusalError
	switch {
	case errors.Is(err, errChooseCluster):
		a = p.whichCluster()
	case errors.Is(err, errResend):
		return p.resendAnswer()
	case errors.As(err, &refusal):
		a.Tone, a.Headline = warn, plainHeadline(refusal.headline)
		a.Mistake = p.mistakeAt(refusal.field, refusal.headline+". "+a.Cause)
	case cause == auth.CauseNoCredentials && p.Tokens:
		a.Tone, a.Cause, a.SignIn = "", "Use the same token as for the coordsvc API.", true
	case cause == auth.CauseMalformed && p.Screen == "sign-in": // on other screens, the user has not pasted anything
		a.Tone, a.Cause, a.SignIn = locked, "This text is not a token. Paste only the token, without its name.", true
	case s.Code() == codes.Unauthenticated:
		a.Tone, a.SignIn = locked, p.Tokens
	case s.Code() == codes.PermissionDenied:
		a.SignIn = p.Tokens
	case s.Code() == codes.InvalidArgument, s.Code() == codes.NotFound:
		a.Tone = warn
		if list := violations(err); list != nil {
			p.describeViolation(a, list[0])
		}
	case p.brokers != nil && cause == "" && (s.Code() == codes.Unavailable || s.Code() == codes.DeadlineExceeded):
		a.status = s
		if s.Code() == codes.DeadlineExceeded {
			a.Cause = "The page waited " + p.Timeout() + "."
		}
		return p.addAddresses(a)
	}
	a.status = s
	return a
}

func violations(err error) []*errdetails.BadRequest_FieldViolation {
	return apicodec.Detail[errdetails.BadRequest](status.Convert(err)).GetFieldViolations()
}

func causeOf(err error) string {
	return apicodec.Detail[errdetails.ErrorInfo](status.Convert(err)).GetMetadata()["cause"]
}

// mistakeAt returns a mistake in a request field such as node_ids or keys[3], or nil if the form has no such field.
func (p *page) mistakeAt(name, text string) *mistake {
	field := requestField(spelling.WithoutBrackets(name))
	if field == nil || !p.hasField(field.JSONName()) {
		return nil
	}
	return &mistake{field.JSONName(), text}
}

// describeViolation replaces the API's message, which begins with a field name such as node_ids, wherever the user can do
// without that name: the text is shown at the form's field, or it is about a list, and so names the wrong entry.
func (p *page) describeViolation(a *answer, v *errdetails.BadRequest_FieldViolation) {
	text := sentence(v.GetDescription())
	a.Mistake = p.mistakeAt(v.GetField(), text)
	if field := requestField(v.GetField()); a.Mistake != nil || field != nil && field.IsList() {
		a.Cause = text
	}
}

// failureAbout is like [page.failure], but uses the given headline if the API has rejected a broker or a partition.
func (p *page) failureAbout(err error, headline string) *answer {
	a := p.failure(err)
	if a.Mistake != nil && slices.Contains([]string{"nodeIds", "partitions"}, a.Mistake.Field) {
		a.Headline = plainHeadline(headline)
	}
	return a
}

// A refusedKey is a key that made a lookup fail, because the key is invalid or the policy denies access to it.
type refusedKey struct {
	Name *name
	Why  string
}

// lookupFailure returns the answer for a failed lookup. If the error names invalid or denied keys, the answer lists them.
func (p *page) lookupFailure(err error, kind *keyKind, keys []string) *answer {
	a := p.failure(err)
	var blamed []string
	for _, v := range violations(err) {
		var i int
		if _, err := fmt.Sscanf(v.GetField(), "keys[%d]", &i); err == nil {
			blamed = append(blamed, keys[i])
			a.Refused = append(a.Refused, refusedKey{shortName(keys[i]), sentence(v.GetDescription())})
		}
	}

	counts := apicodec.Detail[errdetails.ErrorInfo](status.Convert(err)).GetMetadata()
	n, _ := strconv.Atoi(cmp.Or(counts["denied"], counts["violations"]))
	n -= len(violations(err)) - len(blamed) // the count includes mistakes in other fields
	switch {
	case blamed == nil:
		return a
	case a.status.Code() == codes.InvalidArgument:
		a.Headline = plainHeadline(english.Count(n, "key") + english.Form(n, " is", " are") + " not valid")
		a.Cause = "coordsvc did not look up any of the keys."
		a.Mistake = &mistake{"keys", quoted(blamed[0]) + " is not valid. " + a.Refused[0].Why}
	default:
		p.requestAccess(a, kind, keys, blamed, n)
	}
	if n > len(blamed) {
		a.Cause += fmt.Sprintf(" The table shows the first %d.", len(blamed))
	}
	return a
}

// requestAccess tells the user that the access policy has denied a lookup, and suggests a policy rule that would allow the
// lookup. keysToAllow holds the denied keys that are listed in the API's error. The error may omit some, so deniedCount
// can be larger than len(keysToAllow).
func (p *page) requestAccess(a *answer, kind *keyKind, requestedKeys, keysToAllow []string, deniedCount int) {
	what := fmt.Sprintf("%d of %s", deniedCount, kind.count(len(requestedKeys)))
	if deniedCount == len(requestedKeys) {
		what = english.Form(deniedCount, "this "+kind.Noun, "these "+kind.Noun+"s")
	}

	// The page suggests a policy rule that must allow all denied keys. If the error lists only some of those keys, make the
	// rule cover every requested key.
	if deniedCount > len(keysToAllow) {
		keysToAllow = requestedKeys
	}
	if len(keysToAllow) > maxNamedKeys {
		keysToAllow = []string{commonPrefix(keysToAllow)}
	}

	a.Tone, a.Headline = locked, headlineWithName("", p.Caller, " is not allowed to look up "+what+p.In())
	a.Cause = "No rule in the coordsvc policy grants this access."
	a.Fix = &fix{Title: "Request access", Text: "Send this rule to whoever runs coordsvc:", Command: p.policyRule(kind, keysToAllow)}
	if slices.Contains(keysToAllow, "") {
		a.Fix.Text = "This rule allows all " + kind.Noun + "s. Narrow its prefixes, and send it to whoever runs coordsvc:"
	}
	for i := range a.Refused {
		a.Refused[i].Why = "Not allowed"
	}

	a.LinksLabel = "You can still"
	a.Links = []link{{"see the brokers" + p.In(), p.Link("brokers")}}
	a.Controls = p.otherClusters("try ")
}

// policyRule returns a YAML policy with one rule, which lets the caller look up any key that starts with one of the given
// keys. It quotes strings as Go does, which works because YAML understands all of Go's escapes.
func (p *page) policyRule(kind *keyKind, keys []string) string {
	var prefixes []string
	for _, key := range keys {
		prefixes = append(prefixes, keytext.Quote(key))
	}
	rule := fmt.Sprintf("rules:\n  - callers: [%s]\n", keytext.Quote(p.Caller))
	if p.Name() != "" {
		rule += fmt.Sprintf("    clusters: [%q]\n", p.Cluster.GetName())
	}
	return rule + fmt.Sprintf("    key-types: [%s]\n    prefixes: [%s]", kind.Type, strings.Join(prefixes, ", "))
}
