package console

import (
	"fmt"
	"html"
	"net/http"
	"strings"
)

const (
	// maxRedirectBytes limits the link and the cookies of a redirect together. By default, nginx allows 4 KiB for all headers
	// of a response, and takes an instance for dead if it sends more.
	maxRedirectBytes = 3 << 10

	// shortLinkBytes is the room that a link always has, because leaving out such a link would not help large cookies to fit.
	shortLinkBytes = 64
)

// refreshPage sends the browser on to a link without a Location header.
const refreshPage = `<!doctype html><title>coordsvc</title><meta http-equiv="refresh" content="0;url=%[1]s"><a href="%[1]s">Continue</a>`

// redirect redirects the browser to link. Unlike http.Redirect, it leaves a relative link relative, and it puts a link that
// is too long for the headers into the page.
func (p *page) redirect(link string) {
	cookies := strings.Join(p.w.Header().Values("Set-Cookie"), "")
	room := max(maxRedirectBytes-len(cookies), shortLinkBytes)
	if len(link) > room {
		_, _ = fmt.Fprintf(p.w, refreshPage, html.EscapeString(link)) // an error means that the browser has gone
		return
	}

	p.w.Header().Set("Location", link)
	p.w.WriteHeader(http.StatusSeeOther)
}
