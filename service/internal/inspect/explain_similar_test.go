package inspect

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

func seesAll(string) bool { return true }

// numberedLists returns three lists of groups, as if three brokers had responded to ListGroups. There are count groups in
// total, with names such as orders-0 and orders-1 for the format "orders-%d".
func numberedLists(format string, count int) []Keys {
	lists := make([]Keys, 3)
	for n := range count {
		of := &lists[n%len(lists)]
		of.List = append(of.List, Key{ID: fmt.Sprintf(format, n)})
	}
	return lists
}

func TestExplainSuggestsTheMostSimilarKeyForAMisspelledOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	name := func() string {
		text := make([]byte, 6+random.IntN(5))
		for n := range text {
			text[n] = "aaabbB-"[random.IntN(7)]
		}
		return string(text)
	}
	maySee := func(name string) bool { return !strings.HasPrefix(name, "b") }

	for range 300 {
		lists := make([]Keys, 3)
		var all []string
		for n := range 60 {
			all = append(all, name())
			lists[n%3].List = append(lists[n%3].List, Key{ID: all[n]})
		}
		keys := []string{name(), name(), all[0]}

		var want []string
		for _, key := range keys {
			typed := spelling.NewTyped(key)
			near := slices.DeleteFunc(slices.Clone(all), func(other string) bool {
				_, ok := typed.Slips(other)
				return !ok || other == key || !maySee(other)
			})
			slices.SortFunc(near, func(a, b string) int {
				slipsA, _ := typed.Slips(a)
				slipsB, _ := typed.Slips(b)
				return cmp.Or(slipsA-slipsB, cmp.Compare(a, b))
			})
			want = append(want, cmp.Or(near...))
		}

		got, _ := closestNames(t.Context(), keys, lists, maySee)
		require.Equal(t, want, got, keys)
	}
}

func TestSearchForSimilarNamesStopsWhenTheContextIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	names, searched := closestNames(ctx, []string{"orders-x"}, numberedLists("orders-%d", 3*longSearchKeys), func(string) bool {
		cancel()
		return true
	})
	require.Nil(t, names, "an unfinished search returns nothing, because it may have missed a closer name")
	require.Equal(t, longSearchKeys, searched)
}

func BenchmarkClosest(b *testing.B) {
	a := func(n int) string { return strings.Repeat("a", n) }
	const ksqlDB = "_confluent-ksql-default_query_CSAS_ENRICHED_ORDERS_BY_CUSTOMER_AND_REGION_%06d"
	for _, shape := range []struct{ name, group, key string }{
		{"ksqlDB", ksqlDB, ksqlDB},
		{"common start and end", a(47) + "%06d" + a(47), a(47) + "%06d" + a(47)},
		{"typos far apart", "bc" + a(92) + "%06d", "cb" + a(92) + "%06d"},
		{"long names", a(244) + "%06d", a(244) + "%06d"},
	} {
		b.Run(shape.name, func(b *testing.B) {
			lists := numberedLists(shape.group, 200_000)
			var keys []string
			for n := range MaxDetailed {
				keys = append(keys, fmt.Sprintf(shape.key, 900_000+n))
			}
			for b.Loop() {
				closestNames(b.Context(), keys, lists, seesAll)
			}
		})
	}
}
