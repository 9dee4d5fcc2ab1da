package console

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"net/http"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

//go:embed assets templates
var files embed.FS

// templates returns the HTML templates. It parses them on first use, because the CLI commands don't need them.
var templates = sync.OnceValue(func() *template.Template {
	all := template.Must(template.New("page.html").Funcs(template.FuncMap{
		"number": english.Number, "capitalized": english.Capitalized, "version": assetVersion, "words": commandWords, "isGrant": isGrant,
		"lines": commandLines, "visible": labelInvisibleChars, "exact": exact, "prose": prose, "splitAddress": splitAddress,
	}).ParseFS(files, "templates/*.html"))
	for _, t := range all.Templates() {
		appendVisibleCall(t.Tree.Root)
	}
	return all
})

// assetTypes maps each file in assets to its content type.
var assetTypes = map[string]string{
	"console.css": "text/css; charset=utf-8",
	"console.js":  "text/javascript; charset=utf-8",
	"icon.svg":    "image/svg+xml",
}

func isAsset(name string) bool { return assetTypes[name] != "" }

func assetVersion(name string) string {
	content, _ := files.ReadFile("assets/" + name)
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:6])
}

// serveAsset serves a file from assets. It asks for no credentials, because the sign-in page needs these files too.
func serveAsset(w http.ResponseWriter, r *http.Request, name string) {
	// The URL parameter "v" is a hash of the file that the page expects. Allow caching only if this instance has that same
	// file, because during a rolling update the page may have come from another coordsvc version.
	if r.URL.Query().Get("v") == assetVersion(name) {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	w.Header().Set("Content-Type", assetTypes[name])
	http.ServeFileFS(w, r, files, "assets/"+name)
}
