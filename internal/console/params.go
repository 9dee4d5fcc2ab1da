package console

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// maxLinkBytes is the longest URL that proxies and chat programs can be expected to accept.
const maxLinkBytes = 4 << 10

var (
	numberLists = []string{"nodeIds", "ignoreBrokers", "partitions"}
	// wordLists are the parameters that may have several values in one, such as nodeIds=1,4.
	wordLists = append([]string{"hosts", "ignoreTopics"}, numberLists...)
)

// readParams reads the query, and the form of a POST.
func (p *page) readParams() (err error) {
	text := p.r.URL.RawQuery
	if p.r.Method == http.MethodPost {
		body, err := p.api.ReadBody(p.r.Context())
		if err != nil {
			p.params = p.r.URL.Query()
			return err
		}
		p.pending = p.submitted(body)
		text = p.pending
	}

	if p.params, err = url.ParseQuery(strings.ReplaceAll(text, ";", "%3B")); err != nil {
		err = status.Errorf(codes.InvalidArgument, "cannot read the query: %s; write a percent sign as %%25", err)
	}
	if p.r.Method == http.MethodPost {
		p.applyChanges()
		p.params.Del(resendParam)
	}
	err = cmp.Or(err, p.normalizeNames())
	if p.hasField("keys") {
		p.readKeys()
	}

	for _, name := range wordLists {
		p.params[name] = splitWords(p.params[name])
		if len(p.params[name]) == 0 {
			p.params.Del(name)
		}
	}
	for _, name := range numberLists {
		err = cmp.Or(err, checkNumbers(name, p.params[name]))
	}
	return err
}

func checkNumbers(field string, words []string) error {
	if len(words) > maxNumbers {
		return &refusalError{"The list is too long", "Enter at most " + english.Count(maxNumbers, "number") + ".", field}
	}
	for _, word := range words {
		if _, err := strconv.ParseInt(word, 10, 32); err != nil {
			return &refusalError{quoted(word) + " is not a valid number", "Enter whole numbers, separated by commas.", field}
		}
	}
	return nil
}

// normalizeNames gives each parameter the name that the forms use: node_ids and nodeIds[0] both become nodeIds. It
// goes on after a mistake, so that the form gets the other parameters.
func (p *page) normalizeNames() (mistake error) {
	byIndex := func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(p.params), byIndex) {
		field := requestField(spelling.WithoutBrackets(name))
		for _, value := range p.params[name] {
			if err := spelling.CheckBrackets(name, value, field != nil && field.IsList()); err != nil {
				mistake = status.Errorf(codes.InvalidArgument, "the query parameter %q %s", shortName(name).String(), err)
				field = nil // keep the name, so that a link to this page has the same mistake
				break
			}
		}
		if field != nil && field.JSONName() != name {
			p.params[field.JSONName()] = append(p.params[field.JSONName()], p.params[name]...)
			p.params.Del(name)
		}
	}
	return mistake
}

// requestField returns the field with this name in any request that a page fills, or nil.
func requestField(name string) protoreflect.FieldDescriptor {
	for _, req := range []request{&coordsvcv1.FindCoordinatorsRequest{}, &coordsvcv1.ListKeysRequest{}, &coordsvcv1.OkToStopRequest{}} {
		if field := fieldOf(req, name); field != nil {
			return field
		}
	}
	return nil
}

func fieldOf(req request, name string) protoreflect.FieldDescriptor {
	fields := req.ProtoReflect().Descriptor().Fields()
	return cmp.Or(fields.ByJSONName(name), fields.ByName(protoreflect.Name(name)))
}

// only returns the parameters with these names, without the others.
func (p *page) only(names ...string) url.Values {
	params := url.Values{}
	for _, name := range names {
		params[name] = p.params[name]
	}
	return params
}

// maxNumbers limits how many broker ids or partition numbers one parameter may list.
const maxNumbers = 1000

type request interface {
	proto.Message
	GetTimeout() *durationpb.Duration
}

// fill sets the fields of req from the page's parameters, as the REST API would. It skips the parameters named in
// ownParams, which the caller handles itself. If req then has a timeout, that becomes the page's timeout, up to
// p.MaxTimeout.
func (p *page) fill(req request, ownParams ...string) error {
	params := maps.Clone(p.params)
	for _, name := range ownParams {
		params.Del(name)
	}
	for _, name := range p.optionNames() {
		if p.skips(req, name) {
			params.Del(name)
			p.unused = append(p.unused, name)
		}
	}
	if err := p.api.ReadQuery(params.Encode(), req); err != nil {
		return err
	}
	if timeout := req.GetTimeout().AsDuration(); timeout > 0 {
		p.timeout = min(timeout, p.MaxTimeout)
		p.timeoutCapped = timeout > p.MaxTimeout
	}
	return nil
}

// fixedFields are the request fields that a URL can't change. The console is always strict and read-only, and its pages
// need the explanations and the partitions.
var fixedFields = []string{"strict", "readOnly", "explain", "omitPartitions"}

// skips reports whether an option is left out of req, although it is no mistake.
func (p *page) skips(req request, name string) bool {
	if fieldOf(req, name) != nil {
		return slices.Contains(fixedFields, name)
	}

	// The start page and a lookup share their URL and their form, so each of them gets the other's options.
	isShared := name == "nodeIds" || name == "hosts" || slices.Contains(fixedFields, name)
	return isShared && p.Screen == "lookup" || slices.Contains(lastingOptions, name)
}

// Self returns the link to this page.
func (p *page) Self() string { return p.Base + withQuery(p.Screen, p.params) }

// Link returns the link to a screen for this page's cluster. The remaining arguments are further URL parameters, as
// alternating names and values.
func (p *page) Link(screen string, pairs ...any) string { return p.link(screen, p.query(pairs...)) }

// link returns the link to a screen with the given parameters, and with the options that last from page to page.
func (p *page) link(screen string, params url.Values) string {
	all, _ := p.lasting()
	maps.Copy(all, params)
	return p.Base + withQuery(screen, all)
}

func withQuery(path string, params url.Values) string {
	return strings.TrimSuffix(path+"?"+params.Encode(), "?")
}

// query returns URL parameters that name this page's cluster. The arguments add further parameters, as alternating names and
// values. A []int32 value repeats its parameter for each number.
func (p *page) query(pairs ...any) url.Values {
	params := url.Values{}
	if cluster := p.Cluster.GetName(); cluster != "" {
		params.Set("cluster", cluster)
	}
	for pair := range slices.Chunk(pairs, 2) {
		if numbers, ok := pair[1].([]int32); ok {
			params[pair[0].(string)] = decimals(numbers)
		} else {
			params.Set(pair[0].(string), fmt.Sprint(pair[1]))
		}
	}
	return params
}
