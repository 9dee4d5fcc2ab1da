package browser

import (
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// onPhone signs in on a phone's screen, to a console with only the given cluster.
func onPhone(t *testing.T, width int64, layout democluster.Layout, path string) *tab {
	b := newTabAt(t, consoletest.StartScenes(t, map[string]democluster.Layout{"prod": layout}))
	b.do(chromedp.EmulateViewport(width, 800))
	b.open("/console/" + path)
	b.signIn(consoletest.OnCall)
	b.await(complete)
	return b
}

// visibleTexts returns the text of each visible element that matches the selector.
func (b *tab) visibleTexts(selector string) []string {
	return eval[[]string](b, "[...document.querySelectorAll(`"+selector+"`)].filter((e) => e.checkVisibility()).map((e) => e.innerText.trim())")
}

func TestBrokersCanBeSortedOnAPhone(t *testing.T) {
	testenv.RequireFullRun(t)
	b := onPhone(t, 390, democluster.Large(150, 10, 3, 2386), "brokers")
	require.Equal(t, []string{"State", "Broker", "Rack", "Version", "Groups", "Transactional ids", "Safe to stop?"}, b.visibleTexts(".sorts a"))

	b.follow(`.sorts [href*="sort=rack"]`, "All 150 brokers are up")
	require.Equal(t, []string{"Rack"}, b.visibleTexts(".sorts [aria-current]"))
	racks := b.visibleTexts(`[data-label="Rack"]`)
	require.Len(t, racks, 150)
	require.True(t, slices.IsSorted(racks), racks)

	b.do(chromedp.EmulateViewport(1280, 800))
	require.Empty(t, b.visibleTexts(".sorts"), "a wide window has column headers instead")
}

func TestKeysCanBePagedFromTheTopOfTheListOnAPhone(t *testing.T) {
	testenv.RequireFullRun(t)
	b := onPhone(t, 390, democluster.Layout{Brokers: 3, Groups: democluster.Names(10_600)}, "keys?page=20")
	require.Less(t, eval[float64](b, `document.querySelector(".pager").getBoundingClientRect().bottom`), 800.0)

	b.follow(`.pager [value*="page=21"]`, "10,600 groups in prod")
	require.Equal(t, []string{"Page 21 of 22", "Page 21 of 22"}, b.visibleTexts(".pager b"))
	require.Equal(t, []string{"First page", "Previous page", "Next page"}, b.visibleTexts(".pager:first-child button"))
	require.Contains(t, b.text(".copies"), "coordsvc keys (all pages)")
	require.Contains(t, b.text(".copies"), "JSON (this page)")

	b.open("/console/keys?pageSize=10")
	b.await(complete)
	require.Equal(t, "Page 1 of 1,060", b.text(".pager b"))
	require.Len(t, b.visibleTexts(".key"), 10)
}

func TestChartLeadsToTheLeadersOfEachKeyTypeOnAPhone(t *testing.T) {
	testenv.RequireFullRun(t)
	b := onPhone(t, 320, democluster.Scene("staging"), "brokers")
	b.follow(`nav [href*=partitions]`, "All 150 coordinator partitions are healthy")
	b.follow(`.choices [href*=TRANSACTION]`, "All 50 coordinator partitions for transactional ids are healthy")
	b.follow(`.choices [href*=SHARE]`, "All 50 coordinator partitions for share partitions are healthy")

	for _, link := range []string{"a.partitions", ".legend + .links a"} {
		b.open("/console/lookup")
		b.await(complete)
		b.follow(link, "All 50 coordinator partitions for groups are healthy")
		leaders := b.visibleTexts(`[data-label="Leader"]`)
		require.Len(t, leaders, 50)
		require.Equal(t, []string{"1", "2", "3"}, leaders[:3])
	}
}

func TestLongTopicNameWrapsInAnExceptionAndInTheVerdict(t *testing.T) {
	testenv.RequireFullRun(t)
	topic := strings.Repeat("com.example.billing_", 12)
	layout := democluster.Scene("scratch")
	layout.Topics = slices.Clone(layout.Topics)
	layout.Topics[slices.IndexFunc(layout.Topics, func(t democluster.Topic) bool { return t.Name == "scratch" })].Name = topic

	b := onPhone(t, 390, layout, "ok-to-stop?nodeIds=2")
	b.look("long-topic-suggested")
	b.follow(".exception button", "SAFE to stop broker 2, with exceptions")
	require.Contains(t, b.text(".accepted"), topic)
	b.look("long-topic-ignored")

	layout.Down = []int32{2}
	onPhone(t, 390, layout, "lookup").look("long-topic-start")
}
