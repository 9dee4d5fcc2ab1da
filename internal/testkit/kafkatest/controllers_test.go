package kafkatest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClusterStartRejectsInvalidDedicatedControllerOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"needs 3.3 or later": {Version: "2.8.2", ControllerOnly: []int32{8}},
		"at least one id":    {Version: "4.4.0", Controllers: NoBrokers},
		"cannot use id 3":    {Version: "4.4.0", Brokers: 3, ControllerOnly: []int32{3}},
		"cannot use id 8":    {Version: "4.4.0", ControllerOnly: []int32{8, 9, 8}},
	} {
		c := &Cluster{options: o}
		require.ErrorContains(t, c.start(t.Context()), want)
	}
}
