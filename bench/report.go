package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// target is what a ratio, or else the figure itself, should keep to.
type target struct {
	limit    float64
	most     bool // else least
	absolute bool // the figure, not the ratio
}

func atLeast(x float64) *target { return &target{limit: x} }
func atMost(x float64) *target  { return &target{limit: x, most: true} }

func onlyFor(condition bool, t *target) *target {
	if condition {
		return t
	}
	return nil
}

func (t *target) met(x float64) bool {
	if t.most {
		return x <= t.limit
	}
	return x >= t.limit
}

func (t *target) String() string {
	if t == nil {
		return ""
	}
	if t.most {
		return "≤ " + number(t.limit)
	}
	return "≥ " + number(t.limit)
}

// row is a line of the table: a figure of coordsvc and of what it is compared with.
type row struct {
	what   string
	name   string // of what it is compared with
	ours   series
	theirs series
	target *target
	// limits says what limits the figure, and change what would change that, for the
	// case that the target is missed; profile is where coordsvc's CPU time went then.
	limits, change, profile string
	// oursMore and theirsMore are added to the figures.
	oursMore, theirsMore string
}

func compared(what, name string, ours, theirs series) row {
	return row{what: what, name: name, ours: ours, theirs: theirs}
}

// aims has the row judged by a target, which may be nil.
func (r row) aims(t *target, limits, change string) row {
	r.target, r.limits, r.change = t, limits, change
	return r
}

// judged is the number that a target is for.
func (r *row) judged() float64 {
	if r.target != nil && r.target.absolute {
		return r.ours.median()
	}
	return r.ours.over(r.theirs).median()
}

func (r *row) missed() bool { return r.target != nil && !r.target.met(r.judged()) }

func (r *row) verdict() string {
	switch {
	case r.target == nil:
		return ""
	case r.missed():
		return r.target.String() + " **missed**"
	default:
		return r.target.String() + " met"
	}
}

// section is rows under one title.
type section struct {
	number, title string
	rows          []*row
}

// curve is a table of one thing that grows.
type curve struct {
	title string
	rows  [][]string
}

func (c *curve) add(label string, columns ...series) {
	line := []string{label}
	for _, s := range columns {
		line = append(line, s.String())
	}
	c.rows = append(c.rows, line)
}

type report struct {
	sections []*section
	curves   []*curve
	note     string
	took     time.Duration
	date     time.Time
	rounds   int
	duration time.Duration // of a measurement
	commit   string        // that is measured: the tree may change meanwhile
	before   processors    // when it began
}

func newReport() *report {
	before, _ := processorTime() // an error is told when the first load is measured
	return &report{date: time.Now(), commit: commit(), before: before}
}

// section begins one, and returns what adds a row to it. A row without figures (the
// CPU of brokers that are stubs) is left out.
func (r *report) section(number, title string) (add func(row)) {
	s := &section{number: number, title: title}
	r.sections = append(r.sections, s)
	return func(line row) {
		if len(line.ours) > 0 {
			s.rows = append(s.rows, &line)
		}
	}
}

func (r *report) curve(title string) *curve {
	c := &curve{title: title}
	r.curves = append(r.curves, c)
	return c
}

var columns = []string{"", "coordsvc", "compared with", "theirs", "ratio", "target"}

// groups are the titles of the numbered parts of the report.
var groups = map[string]string{
	"1": "Encoding and decoding", "2": "One caller", "3": "Many callers", "4": "Many keys per call",
	"5": "REST and gRPC", "6": "Scale", "7": "Memory", "8": "Clusters with ACLs", "9": "Large lists",
}

// table returns all measurements.
func (r *report) table() string {
	var b strings.Builder
	sections := slices.Clone(r.sections)
	if len(r.curves) > 0 {
		sections = append(sections, &section{number: "6"})
	}
	slices.SortStableFunc(sections, func(x, y *section) int { return strings.Compare(x.number, y.number) })
	begun := ""
	for _, s := range sections {
		if s.number != begun {
			begun = s.number
			fmt.Fprintf(&b, "## %s. %s\n\n", s.number, groups[s.number])
			if s.number == "9" {
				fmt.Fprintf(&b, listsMethod, r.date.Format("2 January 2006"), r.commit, cpuModel(), podHeap)
			}
		}
		if s.number == "6" {
			r.scale(&b)
			continue
		}
		fmt.Fprintf(&b, "### %s\n\n", s.title)
		writeTable(&b, s.lines())
	}
	return b.String()
}

// lines returns the table of a section. Rows with the same figure of coordsvc are
// together, and only the first of them shows it.
func (s *section) lines() [][]string {
	lines := [][]string{columns}
	for i, first := range s.rows {
		same := func(x *row) bool { return x.what == first.what }
		if slices.ContainsFunc(s.rows[:i], same) {
			continue
		}
		for _, x := range s.rows[i:] {
			if !same(x) {
				continue
			}
			line := []string{x.what, x.ours.String() + x.oursMore, x.name, "", "", x.verdict()}
			if x != first && line[1] == first.ours.String()+first.oursMore {
				line[0], line[1] = "", ""
			}
			if len(x.theirs) > 0 {
				line[3], line[4] = x.theirs.String()+x.theirsMore, x.ours.over(x.theirs).String()
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// scale writes the curves.
func (r *report) scale(b *strings.Builder) {
	b.WriteString("These tables show coordsvc alone, over gRPC, on stub brokers.\n\n")
	for _, c := range r.curves {
		fmt.Fprintf(b, "%s:\n\n", c.title)
		writeTable(b, append([][]string{{"", string(keysPerSecond), string(p50), string(p99), string(serverCPU), string(peakMemory)}}, c.rows...))
	}
}

// writeTable is Markdown that reads well as it is: columns are padded.
func writeTable(b *strings.Builder, lines [][]string) {
	widths := make([]int, len(lines[0]))
	for _, line := range lines {
		for i, cell := range line {
			widths[i] = max(widths[i], len([]rune(cell)))
		}
	}
	write := func(line []string, fill string) {
		b.WriteString("|")
		for i, cell := range line {
			fmt.Fprintf(b, " %s%s |", cell, strings.Repeat(fill, widths[i]-len([]rune(cell))))
		}
		b.WriteString("\n")
	}
	write(lines[0], " ")
	write(make([]string, len(lines[0])), "-")
	for _, line := range lines[1:] {
		write(line, " ")
	}
	b.WriteString("\n")
}

// document returns the text of docs/performance.md.
func (r *report) document() string {
	var b strings.Builder
	machine := r.machine() + fmt.Sprintf("- Compared with: Apache Kafka %s and %s (%s); %s\n",
		batchedKafka.release, perKeyKafka.release, java(), strings.Join(modules(), ", "))
	fmt.Fprintf(&b, method, r.date.Format("2 January 2006"), r.took.Round(time.Second), machine, r.rounds, r.duration)
	b.WriteString(r.table())
	r.missed(&b)
	return withHighlights(b.String())
}

// method begins the report: it has the place of the highlights, and says how to read the rest.
const method = `# Performance

<!-- highlights -->

The kadm service is the same API, built on the Kafka client kadm. ` + "`make bench`" + ` writes this page: the figures of parts 1 to 8 are from one run on %s, which took %v.

## How to read the tables

%s
- A figure is the median of %d rounds of %v, with the lowest and the highest in brackets. Parts 6 and 7 have at most three rounds, and those of part 6 are half as long. Part 8 has three times as many.
- The compared programs take turns in each round. A ratio is coordsvc's figure divided by the other one. It is the median of the ratios of all rounds, so it can differ from the ratio of the two medians.
- Each server is a process of its own. The callers and the brokers share the cores with it.
- Every result was compared with the brokers' own responses to single lookups.
- coordsvc ran with its default settings, except ` + "`log.level: warn`" + `, because the other services log no line per call (parts 3 and 5 show its cost), ` + "`admin.pprof`" + `, and in part 6 a higher ` + "`limits.max-calls-in-flight`" + `. The brokers ran with the JVM settings of Kafka's start script.

| compared with | meaning |
|---|---|
| kmsg, kmsg unsafe | the messages of franz-go, decoded into copies or into strings that share the memory of the response |
| no-op gRPC service | the same API with a fixed response: the cost of gRPC itself |
| kadm service, kgo service | the same API as a developer would write it in an afternoon, with [kadm](https://pkg.go.dev/github.com/twmb/franz-go/pkg/kadm) or plain kgo of franz-go |
| direct kgo, direct kadm | no service: each caller has its own client |
| no-op gRPC + direct kgo | the sum of both figures |
| no-op gRPC, then direct kgo | each caller makes both calls, one after the other |
| raw connection | prepared bytes on one connection, with 500 keys per request or one: a client without overhead |
| raw, a connection a broker | the same, with one connection to each broker |
| commit ` + beforePartitions + ` | coordsvc without [lookups by partition](adr/0010-lookups-by-partition.md) |
| stub brokers | brokers that need almost no CPU time, so that Java is not the limit |

`

// missed writes the targets that the run missed, and why.
func (r *report) missed(b *strings.Builder) {
	b.WriteString("## Targets that were missed\n\n")
	none := true
	for _, s := range r.sections {
		for _, x := range s.rows {
			if !x.missed() {
				continue
			}
			none = false
			fmt.Fprintf(b, "- **%s, %s**", s.title, x.what)
			if x.name != "" {
				fmt.Fprintf(b, ", compared with %s", x.name)
			}
			fmt.Fprintf(b, ": %s, target %s. The limit: %s. To change it: %s.\n", number(x.judged()), x.target, x.limits, x.change)
			if x.profile != "" {
				fmt.Fprintf(b, "  The CPU time of coordsvc under this load: %s.\n", x.profile)
			}
		}
	}
	if none {
		b.WriteString("None.\n")
	}
}

// machine says what it was measured on.
func (r *report) machine() string {
	var b strings.Builder
	fmt.Fprintf(&b, "- Hardware: %s, %d cores, %s of memory\n", cpuModel(), runtime.NumCPU(), totalMemory())
	fmt.Fprintf(&b, "- System: %s, %s\n", kernel(), runtime.Version())
	fmt.Fprintf(&b, "- coordsvc: commit %s\n", r.commit)
	if load, err := os.ReadFile("/proc/loadavg"); err == nil {
		fmt.Fprintf(&b, "- Load average at the end, including the benchmark: %s\n", strings.Join(strings.Fields(string(load))[:3], ", "))
	}
	if now, err := processorTime(); err == nil {
		used, stolen := now.used-r.before.used, now.stolen-r.before.stolen
		fmt.Fprintf(&b, "- CPU time that the host gave to other machines: %.0f %%\n", 100*float64(stolen)/float64(max(1, used+stolen)))
	}
	if r.note != "" {
		fmt.Fprintf(&b, "- Note: %s\n", r.note)
	}
	return b.String()
}

func cpuModel() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "unknown CPU"
	}
	for line := range strings.Lines(string(info)) {
		if name, ok := strings.CutPrefix(line, "model name"); ok {
			return strings.TrimSpace(strings.TrimLeft(name, "\t :"))
		}
	}
	return runtime.GOARCH
}

func totalMemory() string {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return "unknown size"
	}
	return fmt.Sprintf("%.0f GiB", float64(info.Totalram)*float64(info.Unit)/(1<<30))
}

func kernel() string {
	var name unix.Utsname
	if unix.Uname(&name) != nil {
		return runtime.GOOS
	}
	return unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:]) + " " + runtime.GOARCH
}

// commit is what was measured; "modified" where the tree was not as committed.
func commit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty= (modified)", "--exclude=*", "--abbrev=12").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

func java() string {
	out, err := exec.Command("java", "-version").CombinedOutput()
	if err != nil {
		return "no Java"
	}
	first, _, _ := strings.Cut(string(out), "\n")
	return strings.ReplaceAll(first, `"`, "")
}

// modules are the versions of what coordsvc is compared with.
func modules() []string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	var list []string
	for _, m := range info.Deps {
		switch m.Path {
		case "github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kadm", "github.com/twmb/franz-go/pkg/kmsg",
			"github.com/IBM/sarama", "github.com/segmentio/kafka-go", "google.golang.org/grpc":
			list = append(list, strings.TrimPrefix(m.Path, "github.com/")+" "+m.Version)
		}
	}
	return list
}
