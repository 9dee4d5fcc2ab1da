package inspect

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

const (
	// searchTimeout limits how long Explain waits for the brokers to list their keys, for example to suggest a similar
	// name.
	searchTimeout = 2 * time.Second
	// If the brokers list more than longSearchKeys keys, Explain caches its "did you mean" suggestion for up
	// to searchCacheTTL. Without the cache, "coordsvc watch" on a misspelled key would make the brokers list
	// all keys every second.
	longSearchKeys = 5_000
	searchCacheTTL = time.Minute
	maxSearches    = 100
)

// suggest looks for likely typos. For each key that does not exist, it sets Description.Similar to the closest existing
// name, if any is close.
func (i *Inspector) suggest(ctx context.Context, view *View, all []Explanation, q Question) {
	maySee := func(name string) bool { return q.MaySee == nil || q.MaySee(name) }
	var unresolved []*Explanation
	for n := range all {
		e := &all[n]
		if e.Description == nil || e.Description.Exists {
			continue
		}
		name, known := i.searches.get(searchID{q.KeyType, e.Key, q.Caller})
		allowed := name == "" || maySee(name) // the caller's permissions may have changed since the search
		if known && allowed {
			e.Description.Similar = name
		} else {
			unresolved = append(unresolved, e)
		}
	}
	if unresolved == nil {
		return
	}

	soon, cancel := context.WithTimeout(reads.Optional(reads.WithoutLinger(ctx)), searchTimeout)
	defer cancel()
	lists := i.Keys(soon, view, &view.Topics[0], view.Brokers)
	names, searched := closestNames(ctx, keysOfAll(unresolved), lists, maySee)

	reusable := q.MaySee == nil || q.Caller != "" // a filtered result can be cached only for a known caller
	for n, name := range names {
		unresolved[n].Description.Similar = name
		if reusable && searched > longSearchKeys {
			i.searches.put(searchID{q.KeyType, unresolved[n].Key, q.Caller}, name)
		}
	}
}

// closestNames searches the lists for the name closest to each key, such as "orders" for the key "ordrs". It skips exact
// matches, and names that maySee rejects. It returns one name per key ("" if none is within a few typos), and the number
// of candidates examined. If ctx ends during a long search, it returns a nil slice.
func closestNames(ctx context.Context, keys []string, lists []Keys, maySee func(string) bool) (names []string, searched int) {
	typed := make([]*spelling.Typed, len(keys))
	for n, key := range keys {
		typed[n] = spelling.NewTyped(key)
	}

	names = make([]string, len(keys))
	fewest := make([]int, len(keys))
	for _, of := range lists {
		for _, other := range of.List {
			searched++
			if searched%longSearchKeys == 0 && ctx.Err() != nil {
				return nil, searched
			}
			if !maySee(other.ID) {
				continue
			}

			folded := spelling.Fold(other.ID)
			for n, key := range keys {
				slips, ok := typed[n].SlipsTo(folded)
				if !ok || other.ID == key {
					continue
				}
				winsTie := slips == fewest[n] && other.ID < names[n]
				if names[n] == "" || slips < fewest[n] || winsTie {
					names[n] = strings.Clone(other.ID)
					fewest[n] = slips
				}
			}
		}
	}

	return names, searched
}

// searches is a cache for [Inspector.suggest]. For a key that doesn't exist, it remembers the most similar existing name,
// or "" if there is none. Only searches through long lists of keys are cached.
type searches struct {
	mu     sync.Mutex
	since  time.Time
	result map[searchID]string
}

type searchID struct {
	keyType kafkawire.KeyType
	key     string
	caller  string
}

func (s *searches) get(id searchID) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name, known := s.result[id]
	return name, known && time.Since(s.since) < searchCacheTTL
}

func (s *searches) put(id searchID, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.since) >= searchCacheTTL || len(s.result) == maxSearches {
		s.since, s.result = time.Now(), map[searchID]string{}
	}
	s.result[id] = name
}
