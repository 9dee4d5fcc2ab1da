package main

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the saved results into the documents")

// The figures in the documentation must match the saved benchmark results. -update writes the results into the pages.
func TestFiguresInDocPagesMatchTheSavedBenchmarkResults(t *testing.T) {
	if *update {
		require.NoError(t, writePages())
	}
	r := newResults()
	require.NoError(t, r.load())
	pages, err := r.pages()
	require.NoError(t, err)
	for file, want := range pages {
		got, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, want, string(got), "%s is out of date; run: go -C bench test . -run Pages -update", file)
	}
}

func TestEverySavedFigureMustBePrinted(t *testing.T) {
	r := newResults()
	require.NoError(t, r.load())
	require.NoError(t, r.checkAllPrinted())

	r.Figures["one key"][ourName]["p99"] = series{1}
	require.ErrorContains(t, r.checkAllPrinted(), `no page prints "p99" of "coordsvc" in "one key"`)
}

func TestRowForExplainIsPrintedOnlyIfItWasMeasured(t *testing.T) {
	const page, row = "../docs/performance.md", "| `explain --strict` of 10,000 groups |"
	r := newResults()
	require.NoError(t, r.load())

	r.Parts["explain"] = machine{Rounds: 1}
	r.Figures["explain --strict"] = map[string]map[figure]series{ourName: {callTime: {1234}}}
	pages, err := r.pages()
	require.NoError(t, err)
	require.Contains(t, pages[page], row+" 1,200 |\n\n## Memory")

	delete(r.Parts, "explain")
	delete(r.Figures, "explain --strict")
	pages, err = r.pages()
	require.NoError(t, err)
	require.NotContains(t, pages[page], "explain --strict")
}

func TestRatioOfTwoBenchmarkResultsUsesTheirMedians(t *testing.T) {
	b := &bench{measured: newResults()}
	b.record("load", "coordsvc", p50, 30, 10, 20)
	b.record("load", "kadm service", p50, 5, 8, 40)
	cells, err := b.measured.versus("load", p50)
	require.NoError(t, err)
	require.Equal(t, "20 (10–30) | 8 (5–40)", cells)
	ratio, err := b.measured.ratio("load", "coordsvc", "kadm service", p50)
	require.NoError(t, err)
	require.Equal(t, "2.5", ratio)
	_, err = b.measured.versus("load", keysPerSecond)
	require.ErrorContains(t, err, `no "keys/s" of "coordsvc" in "load"`)
}

func TestWordsAboutSpeedFollowFromTheFigures(t *testing.T) {
	for _, test := range []struct {
		f            figure
		ours, theirs float64
		want         string
	}{
		{keysPerSecond, 210, 100, "2.1 times as fast"},
		{keysPerSecond, 109, 100, "about as fast"},
		{keysPerSecond, 92, 100, "about as fast"},
		{keysPerSecond, 89, 100, "11% slower"},
		{p50, 100, 120, "1.2 times as fast"},
		{p50, 105, 100, "about as fast"},
		{p50, 200, 100, "50% slower"},
	} {
		b := &bench{measured: newResults()}
		b.record("load", ourName, test.f, test.ours)
		b.record("load", kadmService, test.f, test.theirs)
		got, err := b.measured.speed("load", test.f)
		require.NoError(t, err)
		require.Equal(t, test.want, got, "%+v", test)
	}
}

func TestBenchmarkResultsAreRoundedToTwoSignificantDigits(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 0.453: "0.45", 9.97: "10", 109: "110", 16387: "16,000"} {
		require.Equal(t, want, rounded(x))
	}
}

func TestPeaksOfAStormComeFromAllRunsOfItsRow(t *testing.T) {
	const output = `goos: linux
BenchmarkStorm/gRPC/healthy/32/512MiB-2   1  10614101204 ns/op  78501 answered  201.0 peak-MiB
BenchmarkStorm/gRPC/healthy/320/512MiB-2  1  14206744369 ns/op  19959 answered  252.0 peak-MiB
BenchmarkStorm/gRPC/healthy/32/512MiB-2   1  10614101204 ns/op  78501 answered  190.0 peak-MiB
`
	peaks, err := peaksOf(output, "/gRPC/healthy/32/512MiB")
	require.NoError(t, err)
	require.Equal(t, series{201, 190}, peaks)
	_, err = peaksOf(output, "/HTTP2/healthy/32/512MiB")
	require.ErrorContains(t, err, "has no row")
}
