package keytext

import (
	"fmt"
	"math"
)

// CoordinatorIDHint explains a node id such as 2147483646, which the Java client logs for its connection to a
// coordinator. It returns "" if n doesn't look like such an id.
func CoordinatorIDHint(n int) string {
	const highestBroker = 1_000_000
	if n < math.MaxInt32-highestBroker || n > math.MaxInt32 {
		return ""
	}
	return fmt.Sprintf("%d in client logs means broker %d: it is the connection to that broker as coordinator (2147483647 minus the broker's id)", n, math.MaxInt32-n)
}
