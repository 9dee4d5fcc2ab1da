package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

const resultsFile = "results.json"

// results holds the measured values of all rounds, from which docs/performance.md and part of README.md are generated.
type results struct {
	Parts map[string]machine
	// Figures holds the values by measurement, contender and quantity, such as ["64 callers"]["coordsvc"]["p99"].
	Figures map[string]map[string]map[figure]series
}

func newResults() *results {
	return &results{Parts: map[string]machine{}, Figures: map[string]map[string]map[figure]series{}}
}

func (b *bench) record(measurement, contender string, found map[figure]series) {
	all := b.results.Figures
	if all[measurement] == nil {
		all[measurement] = map[string]map[figure]series{}
	}
	all[measurement][contender] = found
}

// series returns the value of quantity f in each round, or an error if no run has measured f.
func (r *results) series(measurement, contender string, f figure) (series, error) {
	found, ok := r.Figures[measurement][contender]
	if !ok || len(found[f]) == 0 && f != brokersCPU { // stub brokers have no CPU time of their own
		return nil, fmt.Errorf("the results have no %q of %q in %q", f, contender, measurement)
	}
	return found[f], nil
}

// load reads the saved results, if there are any.
func (r *results) load() error {
	text, err := os.ReadFile(resultsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, r)
}

func (r *results) save() error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(resultsFile, append(text, '\n'), 0o644)
}
