package console

import (
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// A session is just the caller's own token, stored in cookies. So every instance accepts it, and it expires when the
// token does. The token is split over several cookies, because a browser keeps only 4 KB per cookie, and a JWT can be 16
// KB long.
const (
	cookieBytes = 3800
	maxCookies  = 5

	// maxNextBytes limits the query of the URL that the browser returns to after signing in. maxSignInBytes limits the
	// whole sign-in form, in which a pending form is escaped a second time.
	maxNextBytes   = 40 << 10
	maxSignInBytes = 256 << 10
)

func cookieName(part int) string { return "coordsvc-token-" + strconv.Itoa(part) }

func sessionToken(r *http.Request) string {
	var token string
	for part := range maxCookies {
		if cookie, err := r.Cookie(cookieName(part)); err == nil {
			token += cookie.Value
		}
	}
	return token
}

// authorization returns the credentials of a request, as values of an Authorization header. The token in the session
// cookies wins over the request's own Authorization header, which a proxy may set for its own purposes.
func authorization(r *http.Request) []string {
	if token := sessionToken(r); token != "" {
		return []string{"Bearer " + token}
	}
	return r.Header.Values("Authorization")
}

// authenticate checks the credentials by calling ListClusters, and returns the response. If the call fails with the token
// from the session cookies, authenticate retries with the request's Authorization header. If the retry succeeds, the page
// uses that header for its other calls too.
func (p *page) authenticate() (*coordsvcv1.ListClustersResponse, error) {
	all, err := p.api.ListClusters(p.r.Context(), &coordsvcv1.ListClustersRequest{})
	p.staleSession = status.Code(err) == codes.Unauthenticated
	header := p.r.Header.Values("Authorization")
	if err == nil || sessionToken(p.r) == "" || header == nil {
		return all, err
	}
	ctx := p.api.WithAuthorization(p.r.Context(), header)
	all, headerErr := p.api.ListClusters(ctx, &coordsvcv1.ListClustersRequest{})
	if headerErr != nil {
		return nil, err
	}
	p.r, p.staleSession = p.r.WithContext(ctx), true
	return all, nil
}

// SignedIn reports whether the browser has a session, even if the policy allows its caller nothing.
func (p *page) SignedIn() bool { return sessionToken(p.r) != "" && !p.staleSession }

// setSession stores token in the session cookies, or deletes them if token is empty. The cookies set no Path, so the
// browser scopes them to this request's directory: /console, preceded by any prefix that a proxy adds.
func (p *page) setSession(token string) {
	for part := range maxCookies {
		cookie := &http.Cookie{
			Name: cookieName(part), Value: token[:min(len(token), cookieBytes)],
			// Use Lax, because with Strict a user who follows a link from another site, such as a runbook, would arrive
			// signed out.
			HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: p.encrypted(),
		}
		token = token[len(cookie.Value):]
		if cookie.Value == "" {
			if _, err := p.r.Cookie(cookie.Name); err != nil {
				continue
			}
			cookie.MaxAge = -1
		}
		http.SetCookie(p.w, cookie)
	}
}

// encrypted reports whether the browser uses TLS, to this port or to a proxy.
func (p *page) encrypted() bool {
	return p.r.TLS != nil || strings.HasPrefix(p.r.Header.Get("X-Forwarded-Proto"), "https") || strings.HasPrefix(p.r.Header.Get("Origin"), "https:")
}

func (p *page) signIn() {
	p.r.Body = http.MaxBytesReader(p.w, p.r.Body, maxSignInBytes)
	if err := p.r.ParseForm(); err != nil {
		p.fail(status.Error(codes.Unauthenticated, "the form is too large or malformed; paste only the token"))
		return
	}
	p.pending = p.r.PostForm.Get(pendingField)
	token := spelling.Plain(strings.TrimSpace(p.r.PostForm.Get("token")))
	if scheme, rest, ok := strings.Cut(token, " "); ok && strings.EqualFold(scheme, "Bearer") {
		token = strings.TrimSpace(rest)
	}
	ctx := p.api.WithAuthorization(p.r.Context(), []string{"Bearer " + token})
	if _, err := p.api.ListClusters(ctx, &coordsvcv1.ListClustersRequest{}); err != nil {
		p.fail(err)
		return
	}
	if p.Tokens {
		p.setSession(token)
	}
	if p.pending == "" {
		p.redirect(p.Base + p.Next())
		return
	}

	p.w.Header().Set("Location", p.Base+p.askedScreen())
	p.w.WriteHeader(http.StatusTemporaryRedirect) // makes the browser repeat the POST
}

func (p *page) signOut() {
	p.setSession("")
	p.w.Header().Set("Clear-Site-Data", `"cache"`) // browsers obey this only on secure origins, so no page relies on it
	p.redirect(p.Base + "lookup")
}

// preventRestore serves an empty stylesheet, which a page loads if console.js can't run. The response changes a cookie,
// because Chromium doesn't restore a no-store page from its back/forward cache after such a change.
func (p *page) preventRestore() {
	p.w.Header().Set("Content-Type", assetTypes["console.css"])
	http.SetCookie(p.w, &http.Cookie{
		Name: "coordsvc-no-restore", Value: rand.Text(),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: p.encrypted(),
	})
}

// Next returns the link that the browser goes to after signing in. It always leads to a screen of the console.
func (p *page) Next() string {
	screen, query := p.Screen, p.r.URL.RawQuery
	if screen == "sign-in" {
		screen, query, _ = strings.Cut(p.r.PostForm.Get("next"), "?")
	}
	if _, ok := screens[screen]; !ok {
		return "lookup"
	}
	if query == "" || len(query) > maxNextBytes {
		return screen
	}
	return screen + "?" + query
}

// askedScreen returns the screen that the user has asked for, or the start page if there is no such screen.
func (p *page) askedScreen() string {
	screen, _, _ := strings.Cut(p.Next(), "?")
	return screen
}
