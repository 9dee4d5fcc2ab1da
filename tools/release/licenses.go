package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
)

// licenseFile matches the names of license and notice files, which must be distributed with the program.
var licenseFile = regexp.MustCompile(`^(?i:licen[cs]e|copying|notice)(\.(txt|md))?$`)

// thirdPartyLicenses returns the licenses of Go, of all linked modules and of Swagger UI.
func thirdPartyLicenses(src *checkout, p *program) ([]byte, error) {
	folders, err := moduleFolders(src, p.info.Deps)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "coordsvc %s contains the following software. The command \"go mod download MODULE@VERSION\" gets the source of a module.\n", p.plainVersion())

	// Take Go's license from golang.org/x/sys, which has the same text. Homebrew's and Debian's Go have no LICENSE in
	// GOROOT.
	if err := writeLicenses(&b, "Go "+p.info.GoVersion, folders["golang.org/x/sys"]); err != nil {
		return nil, err
	}
	for _, module := range p.info.Deps {
		if err := writeLicenses(&b, module.Path+" "+module.Version, folders[module.Path]); err != nil {
			return nil, err
		}
	}

	err = writeSwaggerUINotice(&b, p.info.Deps)
	return b.Bytes(), err
}

func writeLicenses(b *bytes.Buffer, name, folder string) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	found := false
	for _, entry := range entries {
		if entry.IsDir() || !licenseFile.MatchString(entry.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(folder, entry.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(b, "\n==== %s: %s\n\n%s\n", name, entry.Name(), bytes.TrimSpace(text))
		found = true
	}
	if !found {
		return fmt.Errorf("%s has no license file in %s", name, folder)
	}
	return nil
}

// moduleFolders returns the directories with the source of the modules, by module path.
func moduleFolders(src *checkout, modules []*debug.Module) (map[string]string, error) {
	args := []string{"mod", "download", "-json"}
	for _, m := range modules {
		args = append(args, m.Path+"@"+m.Version)
	}
	out, err := output(src.dir, "go", args...)
	if err != nil {
		return nil, err
	}

	folders := make(map[string]string, len(modules))
	decoder := json.NewDecoder(strings.NewReader(out))
	for {
		var m struct{ Path, Dir string }
		switch err := decoder.Decode(&m); err {
		case nil:
			folders[m.Path] = m.Dir
		case io.EOF:
			return folders, nil
		default:
			return nil, err
		}
	}
}
