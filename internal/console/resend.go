package console

import (
	"io"
	"net/http"
	"net/url"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A submitted form normally becomes a link, by a redirect. This file keeps the form in two cases where it doesn't:
//
//   - If the user must sign in first, the sign-in form holds the submitted form in its field pendingField. After the sign-in,
//     the browser is told to send the same body to the screen, which unpacks it.
//   - If the page is the response to the POST, console.js keeps the form in the tab's history, under a URL with resendParam.
//     When the user returns to that URL, the script submits the form again. So the browser never has to cache the page.
//     That also holds for a sign-in form with a pending form in it.
const (
	pendingField = "pending"
	resendParam  = "resend"

	// maxPendingBytes limits the form that is kept during a sign-in. It is small, because the caller is not authenticated.
	maxPendingBytes = 64 << 10
)

var errResend = status.Error(codes.InvalidArgument, "the link doesn't contain the question")

// resendAnswer is what the user sees if console.js has no form to submit, because the URL was copied from another tab.
func (p *page) resendAnswer() *answer {
	return &answer{
		Tone: info, Headline: plainHeadline("This link doesn't contain the question"), Resend: true,
		Cause: "Only the browser tab in which the form was submitted remembers it.",
		Links: []link{{"Ask again", p.Link(p.Screen)}},
	}
}

// submitted returns the parameters of a POST as a query string.
func (p *page) submitted(body []byte) string {
	form, _ := url.ParseQuery(string(body)) // readParams reports a malformed form
	if form.Has("token") && form.Has(pendingField) {
		return form.Get(pendingField)
	}
	return p.r.URL.RawQuery + "&" + string(body)
}

// keepPending reads the form of a caller who is not authenticated.
func (p *page) keepPending() {
	body, err := io.ReadAll(io.LimitReader(p.r.Body, maxSignInBytes))
	p.pending = p.submitted(body)
	if err != nil || len(body) == maxSignInBytes {
		p.pending, p.pendingLost = "", true
	}
}

// Pending returns the submitted form that must survive a sign-in, or "" if there is none or if it is too large.
func (p *page) Pending() exactText {
	if p.PendingLost() {
		return ""
	}
	return exact(p.pending)
}

// PendingLost reports whether the user has submitted a form that is too large to survive a sign-in.
func (p *page) PendingLost() bool { return p.pendingLost || len(p.pending) > maxPendingBytes }

// Address returns the URL under which console.js puts the response to a POST into the history, or "" for another request.
func (p *page) Address() string {
	switch {
	case p.r.Method != http.MethodPost:
		return ""
	case p.pending == "": // a sign-in has failed
		return p.Base + p.Next()
	default:
		return p.Link(p.askedScreen(), resendParam, true)
	}
}
