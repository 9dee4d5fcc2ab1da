package main

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

func TestFlagsAreMovedInFrontOfPositionalArguments(t *testing.T) {
	app, err := kong.New(newCLI())
	require.NoError(t, err)

	for in, want := range map[string]string{
		"":                                    "",
		"--version":                           "--version",
		"serve --log-level info":              "serve --log-level info",
		"lookup":                              "lookup",
		"lookup --timeout 1s":                 "lookup --timeout 1s",
		"lookup a --timeout 1s b":             "lookup --timeout 1s -- a b",
		"lookup a -o json b -t=share":         "lookup -o json -t=share -- a b",
		"lookup a -ojson - --help":            "lookup -ojson --help -- a -",
		"lookup a -- -b --timeout":            "lookup -- a -b --timeout",
		"lookup -- -- a":                      "lookup -- -- a",
		"lookup a --kafka-discover-brokers b": "lookup --kafka-discover-brokers -- a b",
		"lookup a --unknown b":                "lookup --unknown -- a b",
		"lookup a --timeout":                  "lookup --timeout -- a",
		"--version lookup a -o json":          "--version lookup -o json -- a",
		"nothing a --b":                       "nothing a --b",
	} {
		t.Run(in, func(t *testing.T) {
			require.Equal(t, strings.Fields(want), append([]string{}, argumentsLast(app.Model, strings.Fields(in))...))
		})
	}
}

func TestBooleanFlagTakesItsValueFromTheNextArgumentIfUnambiguous(t *testing.T) {
	app, err := kong.New(newCLI())
	require.NoError(t, err)

	for in, want := range map[string]string{ // an empty result means that joinBooleans returns an error
		"serve --http-docs false":                                   "serve --http-docs=false",
		"serve --http-docs TRUE --log-level info":                   "serve --http-docs=true --log-level info",
		"serve --http-docs no":                                      "serve --http-docs=false",
		"serve --log-level true":                                    "serve --log-level true",
		"lookup a --kafka-discover-brokers false":                   "",
		"lookup --timeout 1s --kafka-tls-enabled true b":            "",
		"lookup --kafka-discover-brokers=false true":                "lookup --kafka-discover-brokers=false true",
		"lookup --kafka-discover-brokers orders true":               "lookup --kafka-discover-brokers orders true",
		"lookup --kafka-discover-brokers on":                        "lookup --kafka-discover-brokers on",
		"lookup --kafka-discover-brokers -- false":                  "lookup --kafka-discover-brokers -- false",
		"lookup -- --kafka-discover-brokers false":                  "lookup -- --kafka-discover-brokers false",
		"lookup --kafka-client-id --kafka-discover-brokers -- true": "lookup --kafka-client-id --kafka-discover-brokers -- true",
		"lookup true false":                                         "lookup true false",
		"nothing --http-docs false":                                 "nothing --http-docs false",
		"--http-docs false":                                         "--http-docs false",
	} {
		t.Run(in, func(t *testing.T) {
			got, err := joinBooleans(app.Model, strings.Fields(in))
			require.Equal(t, want == "", err != nil)
			require.Equal(t, want, strings.Join(got, " "))
		})
	}
}

func TestCommandAndFlagSynonymsAreReplacedByTheirRealNames(t *testing.T) {
	app, err := kong.New(newCLI())
	require.NoError(t, err)

	for in, want := range map[string]string{
		"run --log-level info":  "serve --log-level info",
		"lookup run --json":     "lookup run --output=json",
		"lookup -- run --json":  "lookup -- run --json",
		"lookup -o --json":      "lookup -o --json",
		"serve --json":          "serve --json",
		"lookup --json=true a":  "lookup --json=true a",
		"nothing --json":        "nothing --json",
		"--version":             "--version",
		"":                      "",
		"--version start --x y": "--version serve --x y",
	} {
		require.Equal(t, want, strings.Join(replaceFamiliarWords(app.Model, strings.Fields(in)), " "), in)
	}
}
