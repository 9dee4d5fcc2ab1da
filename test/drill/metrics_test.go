package drill

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// metricDelay is how long the metrics may take to reflect a fault.
const metricDelay = 15 * time.Second

const (
	partitionsMetric = "coordsvc_key_partitions"
	quorumMetric     = "coordsvc_quorum_up"
	diskMetric       = "coordsvc_broker_disk_failed"
)

// failingStates are the values of partitionsMetric's "state" label for which the alert rules report a failing partition.
var failingStates = []string{"no_coordinator", "commits_fail", "not_served"}

// A scrape is the text of one response from the service's /metrics endpoint.
type scrape string

func (p *program) scrape() (scrape, error) {
	page, err := download(http.MethodGet, "http://"+p.admin+"/metrics", nil)
	return scrape(page), err
}

// value returns the value of the metric's series that has the given labels. Pass the labels in alphabetical order.
func (s scrape) value(metric string, labels ...string) (value int, present bool) {
	series := regexp.MustCompile(`(?im)^` + metric + `\b.*` + strings.Join(labels, ".*") + `.* (\d+)$`)
	match := series.FindStringSubmatch(string(s))
	if match == nil {
		return 0, false
	}
	value, _ = strconv.Atoi(match[1])
	return value, true
}

func (s scrape) partitions(keyType, state string) int {
	count, _ := s.value(partitionsMetric, `key_type="`+keyType+`"`, `state="`+state+`"`)
	return count
}

func (s scrape) alertsOnQuorum() bool {
	up, present := s.value(quorumMetric)
	return present && up == 0
}

// falseAlerts returns a description of each metric that would fire an alert about a fault that Kafka doesn't have.
func (r *run) falseAlerts(s scrape, found survey) map[string]string {
	wrong := map[string]string{}
	for keyType, topic := range internalTopics {
		counts := map[string]int{}
		failing := 0
		for _, state := range failingStates {
			counts[state] = s.partitions(keyType, state)
			failing += counts[state]
		}
		if working := r.surelyWorking(found, topic); failing > partitions-working {
			wrong["alert on "+keyType] = fmt.Sprintf("%v, but commits work in %d of %d partitions", counts, working, partitions)
		}
	}

	if s.alertsOnQuorum() && !r.quorumIsLost() && !r.zooKeeperLooksDown() {
		wrong[quorumMetric] = "0, but the quorum is up"
	}

	for _, b := range r.Brokers() {
		failed, _ := s.value(diskMetric, fmt.Sprintf(`node="%d"`, b.ID))
		if failed > 0 && !r.diskHasFailed(b.ID) {
			wrong[fmt.Sprint(diskMetric, " of broker ", b.ID)] = "1, but its disks work"
		}
	}
	return wrong
}

// hiddenFaults finds real Kafka faults that coordsvc's metrics fail to show. It returns a map from each wrong metric to a
// description of what is wrong.
func (r *run) hiddenFaults(s scrape, found survey) map[string]string {
	wrong := map[string]string{}
	for keyType, topic := range internalTopics {
		healthy := s.partitions(keyType, "healthy")
		if working := found.working(topic); healthy > working {
			wrong["metric "+keyType] = fmt.Sprintf("%d partitions are healthy, but commits work in %d", healthy, working)
		}
	}
	if r.quorumIsLost() && !s.alertsOnQuorum() {
		wrong[quorumMetric] = "1 or absent, but the quorum is lost"
	}
	return wrong
}

// compareMetrics checks that the metrics match the cluster's real condition. Metrics can lag behind a fault, so it gives
// them up to metricDelay to catch up.
func (r *round) compareMetrics() {
	for {
		s, err := r.program.scrape()
		if err != nil {
			r.disagree("metrics", "%v", err)
			return
		}

		wrong := r.falseAlerts(s, r.found)
		maps.Copy(wrong, r.hiddenFaults(s, r.found))
		mayBeOld := len(wrong) > 0 && time.Since(r.steadySince) < metricDelay
		if mayBeOld && r.witness.survey().equal(r.found) {
			time.Sleep(250 * time.Millisecond)
			continue
		}

		maps.Copy(r.disagreements, wrong)
		for keyType := range internalTopics {
			if healthy := s.partitions(keyType, "healthy"); healthy < partitions {
				r.complain("metric "+keyType, fmt.Sprintf("%d of %d partitions are healthy, and %d are not_checked",
					healthy, partitions, s.partitions(keyType, "not_checked")))
			}
		}
		return
	}
}

func TestMetricsCheckedDuringFaultInjectionAreUsedByAlertRules(t *testing.T) {
	rules, err := os.ReadFile("../../deploy/prometheus/coordsvc.rules.yaml")
	require.NoError(t, err)
	var states []string
	for _, match := range regexp.MustCompile(partitionsMetric+`\{state="(\w+)"\}\) > 0`).FindAllSubmatch(rules, -1) {
		states = append(states, string(match[1]))
	}
	assert.ElementsMatch(t, failingStates, states)
	assert.Contains(t, string(rules), "("+quorumMetric+") == 0")
	assert.Contains(t, string(rules), "("+diskMetric+") > 0")
}
