package main

import (
	"fmt"
	"os"

	"go.yaml.in/yaml/v3"
)

const chartValues = "../deploy/helm/coordsvc/values.yaml"

// chartMemoryLimit returns the memory limit that the Helm chart gives a Pod by default, in MiB.
func chartMemoryLimit() (int, error) {
	text, err := os.ReadFile(chartValues)
	if err != nil {
		return 0, err
	}
	var values struct {
		Resources struct{ Limits struct{ Memory string } }
	}
	if err := yaml.Unmarshal(text, &values); err != nil {
		return 0, fmt.Errorf("%s: %w", chartValues, err)
	}

	limit := values.Resources.Limits.Memory
	var mib int
	if _, err := fmt.Sscanf(limit, "%dMi", &mib); err != nil {
		return 0, fmt.Errorf("resources.limits.memory in %s is %q, but bench can read only a number of Mi", chartValues, limit)
	}
	return mib, nil
}

// heapLimit returns the GOMEMLIMIT in bytes that coordsvc chooses in a container with the given MiB. It repeats the rule
// of internal/app/memlimit.go, because bench starts no container.
func heapLimit(mib int) int {
	container := mib << 20
	return min(container*9/10, container-32<<20)
}
