// Package openapi embeds the generated OpenAPI descriptions of the REST API.
package openapi

import _ "embed"

// JSON is the OpenAPI 2 document, generated from the .proto and its REST rules.
//
//go:embed generated/coordsvc.swagger.json
var JSON []byte

// JSON3 is the OpenAPI 3 document, converted from the OpenAPI 2 document in [JSON].
//
//go:embed openapi3.json
var JSON3 []byte
