package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// ourWords matches our flags and commands, except for the flags that kafka-acls.sh has too.
var ourWords = sync.OnceValue(func() *regexp.Regexp {
	words := []string{"--no-strict", "--ignore", " -t "}
	for _, command := range kong.Must(newCLI()).Model.Children {
		words = append(words, "coordsvc "+command.Name+`\b`)
		for _, flag := range command.Flags {
			if flag.Name != "cluster" {
				words = append(words, "--"+flag.Name+`\b`)
			}
		}
	}
	return regexp.MustCompile(strings.Join(append(words, "--cluster="), "|"))
})

// The scenes check the responses (see [stage.callREST]). This test also covers the texts that no scene reaches.
func TestNoTextOfTheServiceNamesAFlagOrACommandOfOurs(t *testing.T) {
	checked := 0
	for _, root := range []string{"../../service", "../../pool", "../../internal/server", "../../internal/auth", "../../internal/text/suggest"} {
		require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			require.NoError(t, err)
			for node := range ast.Preorder(file) {
				if literal, ok := node.(*ast.BasicLit); ok {
					require.NotRegexp(t, ourWords(), literal.Value, path)
					checked++
				}
			}
			return nil
		}))
	}
	require.NotZero(t, checked)
}

func allSuggestions() (all []*coordsvcv1.Suggestion) {
	for _, s := range exampleSuggestions {
		all = append(all, &coordsvcv1.Suggestion{Phrase: s.Phrase, Rpc: s.RPC, Field: s.Field, Setting: s.Setting, Values: s.Values})
	}
	return all
}

func TestEverySuggestionHasAnExample(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "../../internal/text/suggest/suggest.go", nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	ast.FileExports(file)

	var names []string
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.ValueSpec:
			names = append(names, node.Names[0].Name)
		case *ast.FuncDecl:
			names = append(names, node.Name.Name)
		}
	}
	require.ElementsMatch(t, names, slices.Collect(maps.Keys(exampleSuggestions)), "add the suggestion to exampleSuggestions")
}

func TestEverySuggestionHasAFieldOrAnRPCAndAFlagOrACommand(t *testing.T) {
	methods := coordsvcv1.File_coordsvc_v1_coordinators_proto.Services().Get(0).Methods()
	for _, s := range allSuggestions() {
		if s.GetSetting() != "lookup.read-only" { // no flag turns this setting off
			require.Regexp(t, ourWords(), wordsFor(s), s.GetPhrase())
		}

		exists := s.GetSetting() != ""
		for i := range methods.Len() {
			method := methods.Get(i)
			hasField := s.GetField() == "" || method.Input().Fields().ByName(protoreflect.Name(s.GetField())) != nil
			exists = exists || hasField && (s.GetRpc() == "" || s.GetRpc() == string(method.Name()))
		}
		require.True(t, exists, s.GetPhrase())

		for _, other := range allSuggestions() {
			isPart := s.GetPhrase() != "" && other.GetPhrase() != s.GetPhrase() && strings.Contains(other.GetPhrase(), s.GetPhrase())
			require.False(t, isPart, "%q contains %q", other.GetPhrase(), s.GetPhrase())
		}
	}
}

func TestRESTCallerCanApplyASuggestionWithoutReadingIt(t *testing.T) {
	for scene, field := range map[string]string{
		"scratch": "ignore_topics", "hidden-quorum": "strict", "resized": "ignore_partition_count", "hidden-topic": "strict", "retired": "ignore_brokers",
	} {
		simulate(t, func(t *testing.T, n network) {
			s := n.startStage(t, scene)
			s.serve(t)
			query := url.Values{"node_ids": {"2"}}

			var resp coordsvcv1.OkToStopResponse
			require.Empty(t, s.callREST(t, "/v1/brokers:okToStop?"+query.Encode(), &resp))
			require.NotEqual(t, coordsvcv1.OkToStopResponse_SAFE, resp.GetVerdict(), scene)
			require.NotEmpty(t, resp.GetSummary().GetSuggestions(), scene)
			first := resp.GetSummary().GetSuggestions()[0]
			require.Equal(t, field, first.GetField(), scene)

			query[first.GetField()] = first.GetValues()
			require.Empty(t, s.callREST(t, "/v1/brokers:okToStop?"+query.Encode(), &resp))
			require.Equal(t, coordsvcv1.OkToStopResponse_SAFE, resp.GetVerdict(), scene)
		})
	}
}

func TestKeyThatLooksLikeASuggestionStaysText(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		for _, suggestion := range allSuggestions() {
			require.Contains(t, s.run(t, "explain", suggestion.GetPhrase()).out, "Group "+strconv.Quote(suggestion.GetPhrase())+" does not exist")
		}
	})
}

func TestValuesOfASuggestionStayOneArgument(t *testing.T) {
	for values, want := range map[string]string{"a b": " a,b", "-a": "=-a", "$(id)": " '$(id)'", "": " PATTERN"} {
		require.Equal(t, "--ignore-topic"+want, wordsFor(&coordsvcv1.Suggestion{Field: "ignore_topics", Values: strings.Fields(values)}))
	}
}

func TestErrorOfACallHasItsSuggestionAsAFlagAndAsALink(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "outage")
		s.serve(t)

		require.Contains(t, s.run(t, "keys", "--broker=2").err, "run: coordsvc partitions --broker 2")
		require.Contains(t, s.runViaService(t, "keys", "--broker=2").err, "run: coordsvc partitions --broker 2")
		_, page := n.get(t, s.url+"/console/keys?nodeIds=2")
		require.Contains(t, page, `partitions?nodeIds=2">List the broker`)
	})
}

func TestErrorOfOneKeyHasItsSuggestionsAsFlagsAndCommands(t *testing.T) {
	message := "retry with " + suggest.Timeout.Phrase + ", or see " + suggest.BrokerOverview.Phrase
	late := &coordsvcv1.LookupError{Reason: "DEADLINE_EXCEEDED", Message: message, Suggestions: allSuggestions()}

	var out strings.Builder
	table := newPrinter("table", coordsvcv1.KeyType_GROUP, &out, style{})
	table.results([]*coordsvcv1.CoordinatorResult{found("a", 1, "kafka-1"), {Key: "b", Outcome: &coordsvcv1.CoordinatorResult_Error{Error: late}}})
	table.end(1)
	require.Contains(t, out.String(), "DEADLINE_EXCEEDED: retry with a longer --timeout, or see coordsvc brokers\n")
}

func TestPartitionsEndsWithTheTotalsOfABrokerThatLeadsNothing(t *testing.T) {
	none := &coordsvcv1.Total{Complete: true}
	resp := &coordsvcv1.ListPartitionsResponse{Totals: []*coordsvcv1.BrokerTotals{{NodeId: 2, Partitions: none, Groups: none}}}

	var out strings.Builder
	command := &partitionsCmd{Broker: []int32{2}, Output: "table"}
	require.NoError(t, command.print(&invocation{out: &out}, resp))
	require.Regexp(t, `^No partition matches.*\n\nBROKER .*\n2 +0 +0 +- +-\n$`, out.String())
}
