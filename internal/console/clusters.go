package console

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

var errChooseCluster = status.Error(codes.InvalidArgument, "choose a cluster")

// chooseCluster sets p.Cluster from the URL parameter "cluster". It returns an error if the name is unknown,
// or if it is missing and there is no safe default. It doesn't guess, because a link to a broker could then
// show a broker of the wrong cluster.
func (p *page) chooseCluster() error {
	wanted := p.params.Get("cluster")
	// A missing parameter matches the cluster without a name, if there is one.
	i := slices.IndexFunc(p.clusters, func(c *coordsvcv1.Cluster) bool { return strings.EqualFold(c.GetName(), wanted) })
	// Default to the first cluster if it is the only one, or if the URL has no parameters.
	if wanted == "" && (len(p.clusters) == 1 || len(p.params) == 0) {
		i = 0
	}
	if i < 0 {
		return errChooseCluster
	}
	p.Cluster = p.clusters[i]
	if wanted == "" {
		maps.Copy(p.params, p.query())
	}
	return nil
}

func (p *page) whichCluster() *answer {
	a := &answer{
		Tone: warn, Headline: plainHeadline("Which cluster do you mean?"), Cause: "This instance serves several clusters, and the link doesn't name one.",
		LinksLabel: "Continue in",
	}
	if wanted := p.params.Get("cluster"); wanted != "" {
		a.Headline, a.Cause = headlineWithName("There is no cluster ", wanted, ""), ""
	}
	for _, c := range p.Clusters() {
		a.Controls = append(a.Controls, c.control)
	}
	return a
}

// A clusterChoice is an entry in the menu for switching clusters. It asks the page's question of another cluster.
type clusterChoice struct {
	*control
	Current, Reachable bool
}

// Clusters returns the entries of the cluster menu. Exceptions stay behind, because a broker that is lost, or a topic that
// doesn't matter, can be essential in another cluster.
func (p *page) Clusters() (choices []clusterChoice) {
	for _, c := range p.clusters {
		params := url.Values{"cluster": {c.GetName()}}
		if p.Cluster != nil && c != p.Cluster {
			for _, name := range exceptions {
				params[name] = nil
			}
		}
		choices = append(choices, clusterChoice{replacing(cmp.Or(c.GetName(), unnamed), params), c == p.Cluster, c.GetReachable()})
	}
	return choices
}

// otherClusters returns the controls for the other reachable clusters. Their text is the cluster's name with the given
// prefix, as in "try prod-eu".
func (p *page) otherClusters(before string) (controls []*control) {
	for _, c := range p.Clusters() {
		if !c.Current && c.Reachable {
			controls = append(controls, &control{before + c.Text, c.Changes})
		}
	}
	return controls
}

const unnamed = "(default)"

// Name returns the name of the page's cluster for display. For a cluster without a name, it returns "(default)" if there
// are several clusters, and "" otherwise.
func (p *page) Name() string {
	if p.Cluster != nil && len(p.clusters) > 1 {
		return cmp.Or(p.Cluster.GetName(), unnamed)
	}
	return p.Cluster.GetName()
}

// In returns a phrase that names the cluster at the end of a sentence, such as " in prod-eu", or "" if Name is empty.
func (p *page) In() string {
	if p.Name() == "" {
		return ""
	}
	return " in " + p.Name()
}

// broker returns what coordsvc knows about a broker, or nil.
func (p *page) broker(node int32) *coordsvcv1.Broker {
	return cmp.Or(withNode(p.brokers.GetBrokers(), node), withNode(p.brokers.GetDeparted(), node))
}

// withNode returns the entry of a broker in list, or nil if there is none.
func withNode[Entry interface{ GetNodeId() int32 }](list []Entry, node int32) (none Entry) {
	for _, entry := range list {
		if entry.GetNodeId() == node {
			return entry
		}
	}
	return none
}

// nodes returns the node ids of the known brokers together with the given ids, sorted and without duplicates.
func (p *page) nodes(more ...int32) []int32 {
	nodes := slices.Clone(more)
	for _, b := range p.brokers.GetBrokers() {
		if b.GetNodeId() >= 0 {
			nodes = append(nodes, b.GetNodeId())
		}
	}
	return distinct(nodes)
}
