package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// Behind Docker, the published ports often lead to a listener that advertises addresses inside Docker's network.
func TestUnreachableAdvertisedAddressesAreReportedOnce(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startLayout(t, democluster.Layout{Brokers: 3, Groups: democluster.Names(20), Alter: advertiseWrongPorts})

		run := func(command string) string {
			got := n.coordsvc(t, append(splitArgs(command), s.brokers)...)
			return got.out + got.err
		}
		const cause, advice = "coordsvc cannot reach the addresses", "set kafka.address-map"

		for _, command := range []string{"is-whole", "ok-to-stop 2"} {
			output := run(command)
			require.Equal(t, 1, strings.Count(output, cause), output)
			require.Equal(t, 1, strings.Count(output, advice), output)
			require.Contains(t, output, "whether the number of partitions", "this could not be checked for another reason")
		}

		output := run("ok-to-stop 1 2")
		require.Contains(t, output, "Broker 1 alone doesn't pass this check either.")
		require.Equal(t, 1, strings.Count(output, advice), output)
	})
}

func TestEveryCommandThatFailsOnAnAdvertisedAddressPrintsTheAddressMap(t *testing.T) {
	for _, brokers := range []int32{1, 3} {
		simulate(t, func(t *testing.T, n network) {
			s := n.startLayout(t, democluster.Layout{Brokers: brokers, Groups: democluster.Names(20), Alter: advertiseWrongPorts})
			s.serve(t)

			for _, command := range []string{"keys", "keys -t transaction", "partitions", "explain orders", "brokers", "clusters", "is-whole", "ok-to-stop 1"} {
				for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
					if brokers == 1 && command == "ok-to-stop 1" { // the only broker can never stop
						continue
					}
					got := run(t, splitArgs(command)...)
					require.Equal(t, 1, strings.Count(got.out+got.err, "kafka.address-map: --kafka-address-map 127.0.0.1:1="), "%s: %v", command, got)
					require.NotRegexp(t, `--kafka-address-map \S+\.\s`, got.out+got.err, "%s: a period would be copied with the map", command)
				}
			}
			require.Contains(t, s.run(t, "keys", "--kafka-discover-brokers=false").err, "--kafka-address-map 127.0.0.1:1=")
		})
	}
}
