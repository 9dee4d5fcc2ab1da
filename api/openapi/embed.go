// Package openapi embeds the generated OpenAPI descriptions of the REST API.
package openapi

import _ "embed"

// JSON is the OpenAPI 2 document. "make generate" builds it from additions.json and the files in api/proto/coordsvc/v1.
// The REST routes come from http.yaml in that directory.
//
//go:embed generated/coordsvc.swagger.json
var JSON []byte

// JSON3 is the OpenAPI 3 document, converted from the OpenAPI 2 document in [JSON].
//
//go:embed openapi3.json
var JSON3 []byte
