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
	// Figures holds the values by measurement, contender and quantity, such as ["64 callers"]["coordsvc"]["keys/s"].
	Figures map[string]map[string]map[figure]series
}

func newResults() *results {
	return &results{Parts: map[string]machine{}, Figures: map[string]map[string]map[figure]series{}}
}

// record adds values to the figure f of the part that is running.
func (b *bench) record(measurement, contender string, f figure, values ...float64) {
	all := b.measured.Figures
	if all[measurement] == nil {
		all[measurement] = map[string]map[figure]series{}
	}
	if all[measurement][contender] == nil {
		all[measurement][contender] = map[figure]series{}
	}
	all[measurement][contender][f] = append(all[measurement][contender][f], values...)
}

// series returns the value of quantity f in each round, or an error if no run has measured f.
func (r *results) series(measurement, contender string, f figure) (series, error) {
	found := r.Figures[measurement][contender][f]
	if len(found) == 0 {
		return nil, fmt.Errorf("the results have no %q of %q in %q", f, contender, measurement)
	}
	return found, nil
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
