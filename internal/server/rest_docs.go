package server

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"io"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/swaggest/swgui/v5/static"

	"github.com/coordsvc/coordsvc/api/openapi"
)

// The API documentation consists of the OpenAPI document and Swagger UI. Both are embedded in the program, so that the
// page loads no scripts from other servers.

//go:embed docs/index.html
var docsIndex []byte

//go:embed docs/start.js
var docsStart []byte

// docsPolicy is the Content-Security-Policy of /docs, which lets the browser load resources only from this server. It
// allows inline styles, because Swagger UI's script sets them.
const docsPolicy = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; " +
	"img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// docsFiles are the files of Swagger UI that the page needs.
var docsFiles = []string{"swagger-ui.css", "swagger-ui-bundle.js", "favicon-32x32.png"}

// docsPages returns the pages of the documentation by path, except for /docs itself, which depends on the settings.
func docsPages() map[string]http.HandlerFunc {
	pages := map[string]http.HandlerFunc{
		"/openapi.json":  page(jsonContentType, openapi.JSON),
		"/openapi3.json": page(jsonContentType, openapi.JSON3),
		"/docs/start.js": page("text/javascript; charset=utf-8", docsStart),
	}
	for _, name := range docsFiles {
		kind := mime.TypeByExtension(path.Ext(name))
		if text, err := static.FS.ReadFile(name + ".gz"); err == nil {
			pages["/docs/"+name] = compressedPage(kind, text)
		} else if text, err := static.FS.ReadFile(name); err == nil {
			pages["/docs/"+name] = page(kind, text)
		}
	}
	return pages
}

// docsHeader returns the HTML that /docs shows above Swagger UI.
func docsHeader(hasConsole, needsToken bool) (html string) {
	note := "This service needs a token. Enter it under <b>Authorize</b> before you try a call."
	if hasConsole {
		html = `<nav><a href="console/lookup">Back to the console</a></nav>` // relative, because a proxy may add a path prefix
		note += " Signing in to the console doesn't apply to this page."
	}
	if needsToken {
		html += `<p id="token">` + note + `</p>`
	}
	return html
}

func registerDocs(gateway *runtime.ServeMux, header string) error {
	pages := docsPages()
	pages["/docs"] = page("text/html; charset=utf-8", bytes.Replace(docsIndex, []byte("<!-- header -->"), []byte(header), 1))

	for path, write := range pages {
		if err := gateway.HandlePath(http.MethodGet, path, func(w http.ResponseWriter, r *http.Request, _ map[string]string) { write(w, r) }); err != nil {
			return err
		}
	}
	return nil
}

func page(contentType string, text []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { writePage(w, contentType, text) }
}

// compressedPage returns a handler for a page that is stored as gzip. For clients that don't accept gzip, the page is
// unpacked once and then kept. Unpacking a megabyte for each request would use memory that no limit accounts for.
func compressedPage(contentType string, compressed []byte) http.HandlerFunc {
	unpacked := sync.OnceValue(func() []byte {
		var text bytes.Buffer
		if reader, err := gzip.NewReader(bytes.NewReader(compressed)); err == nil {
			_, _ = io.Copy(&text, reader) // the data is embedded in the program, so it can't be corrupt
		}
		return text.Bytes()
	})
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			w.Header().Set("Content-Encoding", "gzip")
			writePage(w, contentType, compressed)
			return
		}
		writePage(w, contentType, unpacked())
	}
}

func writePage(w http.ResponseWriter, contentType string, text []byte) {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(text)))
	h.Set("Content-Security-Policy", docsPolicy)
	_, _ = w.Write(text) // an error means that the client has gone
}
