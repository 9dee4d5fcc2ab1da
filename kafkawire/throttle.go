package kafkawire

// A ThrottleTime is embedded in each response with a throttle time, which a broker sets if the client exceeds a quota
// (KIP-219).
type ThrottleTime struct {
	// ThrottleMillis is how long the broker throttles the client for exceeding a quota, or 0 if it doesn't.
	ThrottleMillis int32
}

func (t *ThrottleTime) throttleMillis() int32 { return t.ThrottleMillis }

// Throttle returns how many milliseconds the broker will wait after this response before it reads another request from
// the connection. It returns 0 if the response has no [ThrottleTime]. It also returns 0 for versions before KIP-219, in
// which the broker has already delayed the response instead, so that no wait remains.
func Throttle(resp Response, v Version) (millis int32) {
	throttled, ok := resp.(interface{ throttleMillis() int32 })
	if !ok || throttled.throttleMillis() == 0 {
		return 0
	}
	if a := resp.APIKey().api(); a != nil && v < a.kip219 {
		return 0
	}
	return throttled.throttleMillis()
}
