package keytext

import (
	"fmt"
	"math"
)

// CoordinatorIDHint explains a number that looks like the id of a coordinator in client logs. It returns ""
// for other numbers.
func CoordinatorIDHint(n int) string {
	const highestBroker = 1_000_000
	if n < math.MaxInt32-highestBroker || n > math.MaxInt32 {
		return ""
	}
	return fmt.Sprintf("%d in client logs means broker %d: it is the connection to that broker as coordinator (2147483647 minus the broker's id)", n, math.MaxInt32-n)
}
