package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// finishPart acts as if a part had run for 1,000 seconds of CPU time, of which the given time was stolen.
func finishPart(b *bench, part string, stolen time.Duration) error {
	before := processors{used: time.Hour, stolen: time.Hour}
	after := processors{used: before.used + 1000*time.Second - stolen, stolen: before.stolen + stolen}
	b.measured = newResults()
	b.record(part, ourName, p50, stolen.Seconds())
	return b.keep(part, machine{Stolen: after.stolenSince(before)})
}

func TestOnlyPartsWithAtMostThreePercentOfStolenTimeAreSaved(t *testing.T) {
	t.Chdir(t.TempDir())
	b := &bench{results: newResults()}

	require.NoError(t, finishPart(b, "lookups", 0))
	err := finishPart(b, "lookups", 130*time.Second)
	require.ErrorContains(t, err, `"lookups" is not saved, because other virtual machines took 13% of the CPU time, and the limit is 3%`)
	require.ErrorContains(t, finishPart(b, "large", 30*time.Second+10*time.Millisecond), "took 3.1%")
	require.NoError(t, finishPart(b, "huge", 30*time.Second))

	saved := newResults()
	require.NoError(t, saved.load())
	require.Equal(t, map[string]machine{"lookups": {}, "huge": {Stolen: 3}}, saved.Parts)
	require.Equal(t, series{0}, saved.Figures["lookups"][ourName][p50], "the quiet figures stay")
	require.Equal(t, series{30}, saved.Figures["huge"][ourName][p50])
	require.NotContains(t, saved.Figures, "large")
}

func TestSmokeRunIgnoresStolenTimeAndSavesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	b := &bench{results: newResults(), smoke: true}
	require.NoError(t, finishPart(b, "lookups", 500*time.Second))
	require.NoFileExists(t, resultsFile)
}

func TestPublishedFiguresComeFromQuietRuns(t *testing.T) {
	r := newResults()
	require.NoError(t, r.load())
	for part, conditions := range r.Parts {
		require.LessOrEqual(t, conditions.Stolen, float64(maxStolen), part)
	}
}
