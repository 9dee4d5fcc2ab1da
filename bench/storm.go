package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// stormFile is the output of BenchmarkMemoryInAStormOfRetries, which "make bench-storm" saves.
const stormFile = "storm.txt"

// stormPeaks returns the peak memory of a storm in MiB, as one Markdown table cell per protocol. setup is the end of the
// benchmark's name, such as "healthy/32/512MiB".
func stormPeaks(setup string) (string, error) {
	output, err := os.ReadFile(stormFile)
	if err != nil {
		return "", err
	}

	var cells []string
	for _, protocol := range []string{"gRPC", "HTTP2", "HTTP1"} {
		peaks, err := peaksOf(string(output), "/"+protocol+"/"+setup)
		if err != nil {
			return "", err
		}
		cells = append(cells, peaks.String())
	}
	return strings.Join(cells, " | "), nil
}

// peaksOf returns the metric peak-MiB from each line of a benchmark's output that is about the named row.
func peaksOf(output, row string) (peaks series, _ error) {
	for line := range strings.Lines(output) {
		fields := strings.Fields(line)
		unit := slices.Index(fields, "peak-MiB")
		if unit < 1 || !strings.Contains(fields[0], row) {
			continue
		}

		peak, err := strconv.ParseFloat(fields[unit-1], 64)
		if err != nil {
			return nil, err
		}
		peaks = append(peaks, peak)
	}
	if peaks == nil {
		return nil, fmt.Errorf("%s has no row %s", stormFile, row)
	}
	return peaks, nil
}
