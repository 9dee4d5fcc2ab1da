package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
)

// largestPage is the limit of ListKeys.
const largestPage = 10_000

// keysScreen lists the keys behind a number.
type keysScreen struct {
	Kind       *keyKind
	Kinds      []*keyKind
	Boxes      []checkbox
	Partitions string

	req coordsvcv1.ListKeysRequest
}

type keyList struct {
	Kind *keyKind
	Rows []keyRow
}

type keyRow struct {
	Key                                   keyLink
	Node, Address, Partition, State, Type string // empty if not known
}

func newKeyRow(p *page, kind *keyKind, key *coordsvcv1.CoordinatedKey) keyRow {
	row := keyRow{
		Key: keyLink{p, kind, key.GetKey()}, Node: decimal(key.GetNodeId()), Address: address(p.broker(key.GetNodeId())),
		State: key.GetState(), Type: key.GetType(),
	}
	if key.GetPartition() >= 0 {
		row.Partition = decimal(key.GetPartition())
	}
	return row
}

func (s *keysScreen) read(p *page) error {
	err := p.fill(&s.req)
	s.req.PageSize = min(cmp.Or(s.req.GetPageSize(), maxRows), maxRows)
	s.req.NodeIds, s.req.Partitions = distinct(s.req.GetNodeIds()), distinct(s.req.GetPartitions())
	s.Kind, s.Kinds = kindOf(s.req.GetKeyType()), listedKinds
	s.Boxes, s.Partitions = p.checkboxes(s.req.GetNodeIds()), strings.Join(p.params["partitions"], ", ")
	p.Form, p.Summary = s, "All "+s.Kind.Noun+"s"+s.selection()
	return err
}

// selection returns " on broker 2 in partition 43", or "".
func (s *keysScreen) selection() (text string) {
	if nodes := s.req.GetNodeIds(); len(nodes) > 0 {
		text = " on " + nameBrokers(nodes)
	}
	switch n := len(s.req.GetPartitions()); {
	case n > maxNamedPartitions:
		text += " in " + english.Count(n, "partition")
	case n > 0:
		text += english.Form(n, " in partition ", " in partitions ") + english.And(s.req.GetPartitions())
	}
	return text
}

func (s *keysScreen) answer(ctx context.Context, p *page) (*answer, error) {
	plural := s.Kind.Noun + "s"
	if s.Kind == shares {
		return nil, &refusalError{"Kafka cannot list " + plural, "Choose groups or transactional ids."}
	}
	resp, err := p.api.ListKeys(ctx, &s.req)
	if topicMissing(err) {
		return &answer{Headline: say("No " + plural + " yet"), Cause: "Kafka creates their internal topic when a client uses the first one."}, nil
	}
	if err != nil {
		return nil, withHeadline(err, "coordsvc cannot list these "+plural)
	}
	a := &answer{Headline: say(s.count(resp) + cmp.Or(s.selection(), p.In())), Notices: p.notSeen(resp.GetNotSeen()), Copies: s.copies(p, resp)}
	if len(resp.GetKeys()) > 0 {
		a.Keys = &keyList{Kind: s.Kind}
	}
	for _, key := range resp.GetKeys() {
		a.Keys.Rows = append(a.Keys.Rows, newKeyRow(p, s.Kind, key))
	}
	if s.req.GetPageToken() != "" {
		a.Links = append(a.Links, link{"First page", p.link("keys", s.query(p, ""))})
	}
	if next := resp.GetNextPageToken(); next != "" {
		a.Links = append(a.Links, link{"Next page", p.link("keys", s.query(p, next))})
	}
	if a.Links != nil {
		a.Cause = fmt.Sprintf("This page has %d of them. Each page is sorted on its own, so a name can be on any page.", len(resp.GetKeys()))
	}
	return a, nil
}

func (s *keysScreen) count(resp *coordsvcv1.ListKeysResponse) string {
	switch n, complete := int(resp.GetTotalSize()), len(resp.GetNotSeen()) == 0; {
	case n == 0 && complete:
		return "No " + s.Kind.Noun + "s"
	case n == 0:
		return "coordsvc could not see any " + s.Kind.Noun + "s"
	case complete:
		return s.Kind.count(n)
	default:
		return "At least " + s.Kind.count(n)
	}
}

func (s *keysScreen) query(p *page, token string) url.Values {
	params := p.query("keyType", s.Kind.Type, "nodeIds", s.req.GetNodeIds(), "partitions", s.req.GetPartitions(), "pageSize", s.req.GetPageSize())
	if token != "" {
		params.Set("pageToken", token)
	}
	return params
}

func (s *keysScreen) copies(p *page, resp *coordsvcv1.ListKeysResponse) *copies {
	flags := s.Kind.flags()
	for _, node := range s.req.GetNodeIds() {
		flags = append(flags, "--broker", decimal(node))
	}
	for _, index := range s.req.GetPartitions() {
		flags = append(flags, "--partition", decimal(index))
	}
	return p.copies("keys", p.command("keys", nil, flags...), p.curl("/v1/keys", s.query(p, s.req.GetPageToken())), resp)
}
