package drill

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// This file checks what coordsvc says about brokers that are running, but stuck, stalled, starting or slow.

// hangNoticeTime is how long the drill gives the service to report stuck request handlers. The service is designed to need
// about half of this time.
const hangNoticeTime = time.Minute

var hang = regexp.MustCompile(`\bh[au]ngs?\b`)

type brokerHealth struct {
	NodeID   int32
	State    string
	Starting bool
	Cause    string
	Advice   string
}

// knowsHang reports whether coordsvc has had enough time to detect a broker's stuck request handlers. Only the
// long-running service gets that much time, because a CLI command exits too soon.
func (r *run) knowsHang(by caller) bool { return by == service && r.mustKnowHang }

// compareBrokerHealth compares the broker states that coordsvc reported with the real states. A broker that is missing
// from the list counts as reported UP.
func (r *round) compareBrokerHealth(question string, by caller, list []brokerHealth) {
	for _, b := range r.Brokers() {
		health := brokerHealth{State: "UP"}
		if i := slices.IndexFunc(list, func(h brokerHealth) bool { return h.NodeID == b.ID }); i >= 0 {
			health = list[i]
		}
		if truth := r.objectionToHealth(b.ID, by, health); truth != "" {
			r.disagree(fmt.Sprintf("%s on broker %d", question, b.ID), "%s (starting: %t) %q %q, but the broker %s",
				health.State, health.Starting, health.Cause, health.Advice, truth)
		}
	}
}

// objectionToHealth returns why the health that coordsvc reported for a broker is wrong, or "" if it is acceptable.
func (r *round) objectionToHealth(id int32, by caller, health brokerHealth) string {
	suspectsHang := health.State == "NOT_CHECKED" && hang.MatchString(health.Cause+" "+health.Advice)
	reportsHang := health.State == "SILENT" || suspectsHang && !r.knowsHang(by)
	reportsStart := health.State == "DOWN" && health.Starting
	reportsStall := health.State == "CUT_OFF" && strings.Contains(health.Cause, "behind in applying metadata")
	switch {
	case r.isStuck(id) && !reportsHang:
		return "has stuck request handlers"
	case r.isStalled(id) && !reportsStall:
		return "has stopped applying metadata"
	case reportsStall && !r.outdated[id] && !r.quorumIsLost():
		return "has current metadata"
	case r.isKnownToBeStarting(id) && !reportsStart:
		return "is loading its logs"
	case health.Starting && !r.isStarting(id):
		return "is not starting"
	case r.isSlow(id) && r.usesLongTimeout && health.State != "UP":
		return "answers well within the timeout"
	default:
		return ""
	}
}

// compareAfterAlert waits until the service alerts on the stuck request handlers, and then asks all questions again.
func (r *run) compareAfterAlert(previous *round) (*round, error) {
	err := eventually(time.Until(r.stuckSince.Add(hangNoticeTime)), func() error { return r.checkHangAlert(previous.found) })
	waited := time.Since(r.stuckSince).Round(time.Second)
	if err != nil {
		r.wrong = append(r.wrong, fmt.Sprintf("no alert %v after the request handlers got stuck: %v", waited, err))
	} else {
		r.observed = append(r.observed, fmt.Sprintf("the metrics showed the stuck request handlers within %v", waited))
	}
	r.mustKnowHang = true
	return r.askAgain(previous)
}

// checkHangAlert checks that coordsvc's metrics reveal the brokers whose request handlers are stuck. For example, if those
// brokers lead three partitions of an internal topic, the metrics must count at least three of that topic's partitions as
// "not_served".
func (r *run) checkHangAlert(found survey) error {
	s, err := r.program.scrape()
	if err != nil {
		return err
	}
	for keyType, topic := range internalTopics {
		led := 0
		for p, a := range found {
			if p.topic == topic && r.isStuck(a.leader) {
				led++
			}
		}
		if notServed := s.partitions(keyType, "not_served"); notServed < led {
			return fmt.Errorf("the broker leads %d partitions of %s, but %d are not_served and %d are not_checked",
				led, topic, notServed, s.partitions(keyType, "not_checked"))
		}
	}
	return nil
}
