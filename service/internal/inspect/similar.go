package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

const (
	// searchTimeout limits the time that a suggestion adds to a call.
	searchTimeout = 2 * time.Second
	maxSimilar    = 20
	// A search in more than longList keys counts for keepSimilar. Otherwise "coordsvc watch" with a key
	// that does not exist would make the brokers list all keys every second.
	longList    = 5_000
	keepSimilar = time.Minute
	maxSearches = 100
)

// suggest finds a close name for each key that does not exist.
func (i *Inspector) suggest(ctx context.Context, view *View, all []Explanation, maySee func(string) bool) {
	ctx, cancel := context.WithTimeout(reads.Optional(reads.WithoutLinger(ctx)), searchTimeout)
	defer cancel()
	topic := &view.Topics[0]
	lists := sync.OnceValue(func() []Keys { return i.Keys(ctx, view, topic, view.Brokers) })
	for n := range all {
		e := &all[n]
		if e.Description == nil || e.Description.Exists {
			continue
		}
		id := searchID{topic.KeyType, e.Key}
		names, known := i.searches.get(id)
		if !known {
			var searched int
			if names, searched = similar(e.Key, lists()); searched > longList {
				i.searches.put(id, names)
			}
		}
		if at := slices.IndexFunc(names, func(name string) bool { return maySee == nil || maySee(name) }); at >= 0 {
			e.Description.Similar = names[at]
		}
	}
}

// similar returns the names that differ from key by a slip, the closest first.
func similar(key string, lists []Keys) (names []string, searched int) {
	type candidate struct {
		name  string
		slips int
	}
	var found []candidate
	typed := spelling.NewTyped(key)
	for _, of := range lists {
		searched += len(of.List)
		for _, other := range of.List {
			if slips, ok := typed.Slips(other.ID); ok && other.ID != key {
				found = append(found, candidate{other.ID, slips})
			}
		}
	}
	slices.SortFunc(found, func(a, b candidate) int { return cmp.Or(a.slips-b.slips, cmp.Compare(a.name, b.name)) })
	for _, c := range found[:min(len(found), maxSimilar)] {
		names = append(names, strings.Clone(c.name))
	}
	return names, searched
}

// searches has the results of recent searches in long lists.
type searches struct {
	mu     sync.Mutex
	since  time.Time
	result map[searchID][]string
}

type searchID struct {
	keyType kafkawire.KeyType
	key     string
}

func (s *searches) get(id searchID) ([]string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names, known := s.result[id]
	return names, known && time.Since(s.since) < keepSimilar
}

func (s *searches) put(id searchID, names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.since) >= keepSimilar || len(s.result) == maxSearches {
		s.since, s.result = time.Now(), map[searchID][]string{}
	}
	s.result[id] = names
}
