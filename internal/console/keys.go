package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"

	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// largestPage is the maximum number of keys in one ListKeys response.
const largestPage = 10_000

// keysScreen lists groups or transactional ids, optionally filtered by broker, partition, name and state. The key counts
// on other pages link to it.
type keysScreen struct {
	Kind  *keyKind
	Kinds []*keyKind
	Boxes []checkbox

	req  coordsvcv1.ListKeysRequest
	part int32 // the number of keys in one API page, which the console splits into pages of maxRows keys
	page int   // which of the console's pages to show within that API page, starting at 1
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
	err := p.fill(&s.req, "page")
	s.part = cmp.Or(s.req.GetPageSize(), largestPage)
	s.req.NodeIds, s.req.Partitions = distinct(s.req.GetNodeIds()), distinct(s.req.GetPartitions())
	s.req.States = splitWords(s.req.GetStates())
	s.Kind, s.Kinds, s.Boxes = p.chosenKind(), listedKinds, p.checkboxes()
	p.Form = s
	if err != nil {
		return err
	}

	p.Summary = "All " + s.Kind.Noun + "s" + s.selection()
	if s.page, _ = strconv.Atoi(cmp.Or(p.params.Get("page"), "1")); s.page < 1 {
		return &refusalError{"There is no such page", "The page parameter must be a number, starting at 1."}
	}
	s.req.PageSize = s.part
	if s.part <= largestPage && s.page <= int(s.part)/maxRows {
		s.req.PageSize = int32(s.page * maxRows)
	}
	return nil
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
		return nil, &refusalError{"Kafka cannot list " + plural, "Choose groups or transactional ids."}
	}

	resp, err := p.api.ListKeys(ctx, &s.req)
	if causeOf(err) == "TOPIC_CANNOT_BE_CREATED" {
		return &answer{Tone: warn, Headline: plainHeadline("No " + plural + " yet"), Cause: status.Convert(err).Message()}, nil
	}
	if topicMissing(err) {
		return &answer{Headline: plainHeadline("No " + plural + " yet"), Cause: "Kafka tries to create their internal topic when a client first needs it. " +
			"If a client is already waiting, look up its id on the Overview page to find out why."}, nil
	}
	if err != nil {
		for _, node := range s.req.GetNodeIds() {
			if hint := keytext.CoordinatorIDHint(int(node)); hint != "" {
				return nil, &refusalError{"There is no broker " + decimal(node), hint}
			}
		}
		return nil, withHeadline(err, "coordsvc cannot list these "+plural)
	}

	a := &answer{Headline: plainHeadline(s.count(resp) + cmp.Or(s.selection(), p.In())), Unchecked: p.unchecked(resp.GetGaps())}
	if resp.GetIncomplete() {
		a.Tone = warn
	}
	resp.Keys = s.paginate(p, a, resp)
	a.Copies = s.copies(p, resp)
	if len(resp.GetKeys()) > 0 {
		a.Keys = &keyList{Kind: s.Kind}
	}
	for _, key := range resp.GetKeys() {
		a.Keys.Rows = append(a.Keys.Rows, newKeyRow(p, s.Kind, key))
	}
	return a, nil
}

// paginate returns the keys of the requested page, or of the last page if the list has fewer pages. It also adds the
// navigation links to the answer and, if there are several pages, a sentence such as "Page 2 of 5, sorted by name".
func (s *keysScreen) paginate(p *page, a *answer, resp *coordsvcv1.ListKeysResponse) []*coordsvcv1.CoordinatedKey {
	keys, token, next := resp.GetKeys(), s.req.GetPageToken(), resp.GetNextPageToken()
	current := min(s.page, pagesFor(len(keys)))
	full := len(keys) == int(s.req.GetPageSize()) // long names can make the service return fewer keys than requested
	partGoesOn := next != "" && full && len(keys) < int(s.part)

	add := func(text, token string, number int) {
		params := s.query(p, token)
		params["pageSize"] = p.params["pageSize"] // only if the user has set it
		params.Set("page", strconv.Itoa(number))
		a.Links = append(a.Links, link{text, p.link("keys", params)})
	}
	if token != "" || current > 2 {
		add("First page", "", 1)
	}
	if current > 1 {
		add("Previous page", token, current-1)
	}
	if current < pagesFor(len(keys)) || partGoesOn {
		add("Next page", token, current+1)
	} else if next != "" {
		add("Next page", next, 1)
	}

	switch {
	// Leave out "Page x of y" if either number could be wrong:
	//   - With a page token, the response starts somewhere in the middle of the list, so x is unknown.
	//   - If more keys follow, y comes from TotalSize, which can include keys that the policy hides from this user. The
	//     response reports such keys in Gaps, so y is unreliable unless Gaps is empty.
	case token != "", next != "" && len(resp.GetGaps()) > 0:
		a.Cause = "The list is sorted by name and has several pages."
	case next != "":
		a.Cause = fmt.Sprintf("Page %d of %d, sorted by name.", current, pagesFor(int(resp.GetTotalSize())))
	case len(keys) > maxRows:
		a.Cause = fmt.Sprintf("Page %d of %d, sorted by name.", current, pagesFor(len(keys)))
	}
	return keys[(current-1)*maxRows : min(current*maxRows, len(keys))]
}

func pagesFor(keys int) int { return max(1, (keys+maxRows-1)/maxRows) }

func (s *keysScreen) count(resp *coordsvcv1.ListKeysResponse) string {
	switch n, complete := int(resp.GetTotalSize()), len(resp.GetGaps()) == 0 && !resp.GetIncomplete(); {
	case n == 0 && complete:
		return "No " + s.Kind.Noun + "s"
	case n == 0:
		return "coordsvc could not list any " + s.Kind.Noun + "s"
	case complete:
		return s.Kind.count(n)
	default:
		return "At least " + s.Kind.count(n)
	}
}

func (s *keysScreen) query(p *page, token string) url.Values {
	params := p.query("keyType", s.Kind.Type, "nodeIds", s.req.GetNodeIds(), "partitions", s.req.GetPartitions(), "pageSize", s.part)
	params["states"] = s.req.GetStates()
	if s.req.GetContains() != "" {
		params.Set("contains", s.req.GetContains())
	}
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
	if s.req.GetContains() != "" {
		flags = append(flags, "--contains="+s.req.GetContains())
	}
	for _, state := range s.req.GetStates() {
		flags = append(flags, "--state="+state)
	}
	return &copies{"keys", p.command("keys", nil, flags...), p.curl("/v1/keys", s.query(p, s.req.GetPageToken())), resp}
}
