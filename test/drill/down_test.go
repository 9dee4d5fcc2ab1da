package drill

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const brokerList = `brokers? (\d+(?:(?:, | and | or )\d+)*)`

var (
	downClause  = regexp.MustCompile(`(?i)` + brokerList + ` (?:is|are) down`)
	startAdvice = regexp.MustCompile(`(?:^Start|Then start) ` + brokerList)
	lostClause  = regexp.MustCompile(brokerList + ` (?:is|are) permanently lost`)
)

// brokersIn returns the sorted, distinct broker ids in all matches of pattern in text.
func brokersIn(pattern *regexp.Regexp, text string) (ids []int32) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		for _, number := range firstNumber.FindAllString(match[1], -1) {
			id, _ := strconv.Atoi(number)
			ids = append(ids, int32(id))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// A diagnosis is the part of coordsvc's answer that says what is wrong and what to do, such as which brokers are down.
type diagnosis struct {
	question   string
	by         caller
	cause      string
	action     string
	details    string // the rest of the text, which shows what coordsvc knew
	lastResort string // the condition under which coordsvc advises its last resort
	partial    bool   // the question told coordsvc to ignore some brokers
}

// compareDiagnosis checks a diagnosis against the real state of the cluster. For example, coordsvc must not report a
// healthy broker as down, or advise starting it. looksDown and whyNotDown decide which brokers may be reported as down.
func (r *round) compareDiagnosis(b diagnosis) {
	text := fmt.Sprintf("%q %q", b.cause, b.action)
	toStart := brokersIn(startAdvice, b.action)
	named := map[string][]int32{"calls down": brokersIn(downClause, b.cause), "advises starting": toStart}
	for verb, ids := range named {
		ids = slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return r.looksDown(id, b.by) })
		for _, id := range ids {
			if truth := r.whyNotDown(id); truth != "" {
				r.disagree(b.question+" "+verb, "%s, but broker %d %s", text, id, truth)
			}
		}
		if len(ids) > 0 && !b.partial {
			r.mu.Lock()
			r.reportedDown[fmt.Sprint(ids)] = fmt.Sprintf("%s %s %v: %s", b.question, verb, ids, text)
			r.mu.Unlock()
		}
	}

	r.compareStarting(b, toStart)
	r.compareFirstStep(b)

	startsFrozen := slices.ContainsFunc(toStart, func(id int32) bool { return r.frozen[id] && !r.addressIsHidden(id, b.by) })
	if startsFrozen && !strings.Contains(b.action, "is hung") && !strings.Contains(b.action, "are hung") {
		r.disagree(b.question+" advises starting a frozen broker", "%s, without mentioning that the process may be hung", text)
	}
}

// compareStarting checks coordsvc's advice about a broker that is already starting. The advice must not say to replace the
// broker, or to start it without a warning that it may already be running.
func (r *round) compareStarting(b diagnosis, toStart []int32) {
	if slices.ContainsFunc(brokersIn(lostClause, b.lastResort), r.isKnownToBeStarting) {
		r.disagree(b.question+" advises replacing a starting broker", "%q, but the broker is loading its logs", b.lastResort)
	}
	if slices.ContainsFunc(toStart, r.isStarting) && !strings.Contains(b.action, "already running") {
		r.disagree(b.question+" advises starting a starting broker", "%q, without mentioning that the process may already be running", b.action)
	}
}

// looksDown reports whether coordsvc may mistake a running broker for a stopped one. Kafka drops a broker from Metadata if
// it is cut off from the controllers or ZooKeeper. The broker then looks stopped, unless coordsvc can learn its address.
func (r *round) looksDown(id int32, by caller) bool {
	return r.isCutOff(id) && r.addressIsHidden(id, by)
}

// addressIsHidden reports whether coordsvc has no way to learn the address of a broker that Kafka has dropped from
// Metadata.
func (r *round) addressIsHidden(id int32, by caller) bool {
	// Before Kafka 4, the cluster doesn't reveal the address of a broker that is missing from Metadata. The long-running
	// service remembers that address, but a new CLI process knows only the address of its bootstrap broker.
	return by == terminal && !strings.HasPrefix(r.release, "4.") && id != r.terminalBootstrap().ID
}

// whyNotDown returns "" if coordsvc is allowed to report the broker as down. Otherwise it returns the reason why such a
// report would be wrong, such as "is running".
func (r *round) whyNotDown(id int32) string {
	switch {
	case r.down[id]:
		return ""
	case r.isKnownToBeStarting(id):
		return "is running, and is loading its logs"
	case r.isStarting(id):
		return ""
	case r.isCutOff(id):
		return "is running and cut off"
	case !r.frozen[id]:
		return "is running"
	case r.isListed(id):
		return "only hangs, and Kafka still lists it"
	default:
		return ""
	}
}

// compareDownBrokers checks that the answers of this [round] agree on which brokers are down. Only answers that name at
// least one down broker are compared. An answer is left out if coordsvc was told to ignore some brokers.
func (r *round) compareDownBrokers() {
	if len(r.reportedDown) > 1 {
		r.disagree("the commands name different brokers", "%s", strings.Join(slices.Sorted(maps.Values(r.reportedDown)), "; "))
	}
}

// requireAllDown checks that if a broker's process has exited, text says that the broker is down.
func (r *round) requireAllDown(question, text string) {
	named := brokersIn(downClause, text)
	for id := range r.down {
		if !slices.Contains(named, id) {
			r.disagree(fmt.Sprintf("%s omits broker %d", question, id), "%q, but that broker is down", text)
		}
	}
}

func TestHarnessParsesBrokerIDsFromCoordsvcOutput(t *testing.T) {
	assert.Equal(t, []int32{3}, brokersIn(downClause, "It is not safe to stop broker 1, because broker 3 is down."))
	assert.Equal(t, []int32{1, 2, 3}, brokersIn(downClause, "Brokers 1, 2 and 3 are down."))
	assert.Empty(t, brokersIn(downClause, "Broker 3 is cut off."))
	assert.Equal(t, []int32{2, 3}, brokersIn(startAdvice, "Start brokers 2 and 3. Then stop broker 1."))
	assert.Equal(t, []int32{1, 3}, brokersIn(startAdvice, "Check ZooKeeper. Then start brokers 1 and 3."))
}
