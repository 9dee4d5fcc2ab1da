package inspect

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPartitionSetAgreesWithAList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func() (list []int32) {
		density := random.Float64()
		for p := int32(-2); p < 20; p++ {
			if random.Float64() < density {
				list = append(list, p)
			}
		}
		return list
	}
	for range 500 {
		a, b := draw(), draw()
		rest := slices.DeleteFunc(slices.Clone(a), func(p int32) bool { return slices.Contains(b, p) })
		require.Equal(t, setOf(rest), setOf(a).without(setOf(b)), "%v without %v", a, b)
		require.Equal(t, len(a), setOf(a).count())
	}
}
