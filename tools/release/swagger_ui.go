package main

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"slices"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// These constants describe Swagger UI, which the module swgui embeds for /docs. They are maintained by hand, because
// swgui doesn't include Swagger UI's notices, and the build info lists only swgui itself.
const (
	swguiModule = "github.com/swaggest/swgui@v1.8.9"
	// swaggerUIVersion comes from swgui's Makefile.
	swaggerUIVersion   = "5.32.8"
	swaggerUICopyright = "Copyright 2020-2021 SmartBear Software Inc."
	swaggerUIBundled   = "The notices of the libraries that Swagger UI bundles are in the file swagger-ui-bundle.js.LICENSE.txt " +
		"of the npm package swagger-ui-dist@" + swaggerUIVersion + "."
)

// writeSwaggerUINotice writes the license notice of Swagger UI. It fails if the program links another version of swgui,
// because swaggerUIVersion may then be out of date.
func writeSwaggerUINotice(b *bytes.Buffer, linked []*debug.Module) error {
	isKnown := func(m *debug.Module) bool { return m.Path+"@"+m.Version == swguiModule }
	if !slices.ContainsFunc(linked, isKnown) {
		return fmt.Errorf("coordsvc no longer links %s; update the versions in tools/release/swagger_ui.go", swguiModule)
	}

	fmt.Fprintf(b, "\n==== Swagger UI %s: NOTICE\n\n%s\n\n", swaggerUIVersion, swaggerUICopyright)
	fmt.Fprintf(b, "Swagger UI is licensed under the Apache License 2.0, whose text is above.\n%s\n", swaggerUIBundled)

	return nil
}

func swaggerUIComponent() cdx.Component {
	const ref = "pkg:npm/swagger-ui-dist@" + swaggerUIVersion

	return cdx.Component{
		BOMRef:      ref,
		PackageURL:  ref,
		Type:        cdx.ComponentTypeLibrary,
		Name:        "swagger-ui-dist",
		Version:     swaggerUIVersion,
		Description: "Swagger UI shows the page /docs. " + swaggerUIBundled,
		Copyright:   swaggerUICopyright,
		Licenses:    &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}},
	}
}
