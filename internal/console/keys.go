package console

import (
	"cmp"
	"context"
	"strconv"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keysScreen lists groups or transactional ids, optionally filtered by broker, partition, name, state and
// whether a group is active. The key counts on other pages link to it.
type keysScreen struct {
	Kind  *keyKind
	Kinds []*keyKind
	Boxes []checkbox

	req  coordsvcv1.ListKeysRequest
	rows int // how many keys a page has
	page int // starts at 1
}

type keyList struct {
	Kind  *keyKind
	Rows  []keyRow
	Pager *pager // nil if the list has only one page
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
	err := p.fill(&s.req, "page", searchField)
	s.req.NodeIds, s.req.Partitions = distinct(s.req.GetNodeIds()), distinct(s.req.GetPartitions())
	s.req.States = splitWords(s.req.GetStates())
	s.Kind, s.Kinds, s.Boxes = p.chosenKind(), listedKinds, p.checkboxes()
	p.Form = s
	s.restartIfEdited(p)
	if err != nil {
		return err
	}

	p.Summary = "All " + s.noun() + "s" + s.selection()
	number, err := strconv.ParseInt(cmp.Or(p.params.Get("page"), "1"), 10, 32)
	if err != nil || number < 1 {
		return &refusalError{headline: "There is no such page", advice: "The page parameter must be a number, starting at 1."}
	}
	s.page = int(number)
	s.rows = min(int(cmp.Or(s.req.GetPageSize(), maxRows)), maxRows)
	return nil
}

// noun returns what the page calls one of the listed keys, such as "active group".
func (s *keysScreen) noun() string {
	if s.req.GetActive() && s.Kind == groups {
		return "active " + s.Kind.Noun
	}
	return s.Kind.Noun
}

// selection describes the filters in words, such as " on broker 2 in partition 43". It returns "" if there are none.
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
	if s.req.GetContains() != "" {
		text += " with " + shortName(s.req.GetContains()).String() + " in the name"
	}
	if len(s.req.GetStates()) > 0 {
		text += " in the state " + shortName(english.Or(s.req.GetStates())).String()
	}
	return text
}

func (s *keysScreen) answer(ctx context.Context, p *page) (*answer, error) {
	plural := s.Kind.Noun + "s"
	if s.Kind == shares {
		return nil, &refusalError{headline: "Kafka cannot list " + plural, advice: "Choose groups or transactional ids."}
	}

	if size := s.req.GetPageSize(); size < 0 || size > largestPage {
		return nil, &refusalError{headline: "coordsvc cannot list these " + plural, advice: "The page size must be between 1 and " + english.Number(largestPage) + "."}
	}

	current, err := s.readPage(ctx, p, s.page)
	if causeOf(err) == "TOPIC_CANNOT_BE_CREATED" {
		return &answer{Tone: warn, Headline: plainHeadline("No " + plural + " yet"), Cause: status.Convert(err).Message()}, nil
	}
	if err != nil {
		for _, node := range s.req.GetNodeIds() {
			if hint := keytext.CoordinatorIDHint(int(node)); hint != "" {
				return nil, &refusalError{headline: "There is no broker " + decimal(node), advice: hint, field: "nodeIds"}
			}
		}
		return p.failureAbout(err, "coordsvc cannot list these "+plural), nil
	}

	resp := current.resp
	a := &answer{Headline: plainHeadline(s.count(resp) + cmp.Or(s.selection(), p.In()))}
	if resp.GetIncomplete() {
		a.Tone = warn
	}
	a.Copies = s.copies(p, current)
	if len(resp.GetKeys()) == 0 {
		return a, nil
	}

	a.Keys = &keyList{Kind: s.Kind, Pager: s.newPager(current)}
	if a.Keys.Pager != nil {
		a.Cause = a.Keys.Pager.Position + ", sorted by name."
	}
	for _, key := range resp.GetKeys() {
		a.Keys.Rows = append(a.Keys.Rows, newKeyRow(p, s.Kind, key))
	}
	return a, nil
}

func (s *keysScreen) count(resp *coordsvcv1.ListKeysResponse) string {
	switch n, complete := int(resp.GetTotalSize()), len(resp.GetGaps()) == 0 && !resp.GetIncomplete(); {
	case n == 0 && complete:
		return "No " + s.noun() + "s"
	case n == 0:
		return "coordsvc could not list any " + s.noun() + "s"
	case complete:
		return english.Count(n, s.noun())
	default:
		return "At least " + english.Count(n, s.noun())
	}
}

func (s *keysScreen) copies(p *page, current *keyPage) *copies {
	req := proto.CloneOf(&s.req)
	req.PageToken = current.token
	req.PageSize = cmp.Or(req.GetPageSize(), largestPage)
	if current.of > 1 {
		req.PageSize = int32(s.rows)
	}

	c := p.copies("keys", "/v1/keys", req, current.resp)
	if current.joined { // no single call returns this page
		c.curl = ""
		c.resp = (*coordsvcv1.ListKeysResponse)(nil)
	}
	return c
}
