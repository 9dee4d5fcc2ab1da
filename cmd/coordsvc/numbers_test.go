package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestNumericArgumentsAreDecimalEvenWithALeadingZero(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startLayout(t, democluster.Large(10, 2, 10, 200))
		s.serve(t)

		for _, command := range []string{"is-whole --ignore-broker #", "keys -b 1,#", "keys -p #", "partitions -b #"} {
			with := func(number string) outcome {
				return s.runViaService(t, splitArgs(strings.ReplaceAll(command, "#", number))...)
			}

			require.Equal(t, with("10"), with("010"), command)
			require.Equal(t, with("8"), with("08"), command)
			require.NotEqual(t, with("8"), with("010"), command)
			require.Equal(t, exitUsage, with("0x8").code, command)
		}

		for _, path := range []string{"/v1/brokers:okToStop?nodeIds=", "/v1/cluster:isWhole?ignoreBrokers=", "/v1/keys?partitions=01,"} {
			_, want := n.get(t, s.url+path+"10")
			status, got := n.get(t, s.url+path+"010")
			require.Equal(t, http.StatusOK, status, got)
			require.JSONEq(t, want, got)

			status, _ = n.get(t, s.url+path+"0x8")
			require.Equal(t, http.StatusBadRequest, status, path)
		}

		_, page := n.get(t, s.url+"/console/ok-to-stop?nodeIds=010")
		require.Contains(t, page, "stop broker 10")

		_, found := n.get(t, s.url+"/v1/coordinator?key=007")
		require.Contains(t, found, `"key":"007"`)
	})
}
