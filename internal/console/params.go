package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// maxLinkBytes is the longest URL that proxies and chat programs can be expected to accept.
const maxLinkBytes = 4 << 10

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
		return status.Errorf(codes.InvalidArgument, "cannot read the query: %s; write a percent sign as %%25", err)
	}

	err = p.normalizeNames()
	if p.r.Method == http.MethodPost && strings.TrimSpace(strings.Join(p.params["keys"], "")) == "" {
		p.params.Del("keys") // a blank form asks for the start page
	}

	numberLists := []string{"nodeIds", "ignoreBrokers", "partitions"}
	for _, name := range append(numberLists, "hosts", "ignoreTopics") { // accept lists such as nodeIds=1,4
		p.params[name] = splitWords(p.params[name])
		if len(p.params[name]) == 0 {
			p.params.Del(name)
		}
	}
	for _, name := range numberLists {
		if len(p.params[name]) > maxNumbers {
			err = status.Errorf(codes.InvalidArgument, "%s has more than %d numbers", name, maxNumbers)
		}
	}
	return err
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

// only returns the parameter with this name, without the others.
func (p *page) only(name string) url.Values { return url.Values{name: p.params[name]} }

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

// withExtraSecond returns a context that ends one second later than ctx. The service uses that second to double-check a
// "safe to stop" or "healthy" result. To keep the second free for this check, callers must also set the request's Timeout
// field with [verdictTimeout], which makes the service end its other work by the deadline of ctx.
func (p *page) withExtraSecond(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	return context.WithDeadline(p.r.Context(), deadline.Add(time.Second))
}

// verdictTimeout returns the timeout for an OkToStop, IsWhole or ListPartitions request: req's own timeout, or else the
// time until ctx's deadline. Pass the original context, not the one from [page.withExtraSecond], because the timeout must
// not include the extra second.
func verdictTimeout(ctx context.Context, req request) *durationpb.Duration {
	if given := req.GetTimeout(); given != nil {
		return given
	}

	deadline, _ := ctx.Deadline()
	return durationpb.New(max(time.Until(deadline), time.Millisecond))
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
