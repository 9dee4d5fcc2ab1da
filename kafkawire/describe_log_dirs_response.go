package kafkawire

// A DescribeLogDirsResponse (key 35, v0 to v5) has the log directories of one broker, with the
// partitions in each.
//
//	ThrottleTimeMs        int32
//	ErrorCode             int16        v3 and later
//	Results               []Result
//	  ErrorCode           int16
//	  LogDir              string
//	  Topics              []Topic
//	    Name              string
//	    Partitions        []Partition
//	      PartitionIndex  int32
//	      PartitionSize   int64        written as 0, not read
//	      OffsetLag       int64        written as 0, not read
//	      IsFutureKey     bool         written as false, not read
//	      tagged fields                v2 and later
//	    tagged fields                  v2 and later
//	  TotalBytes          int64        v4 and later; written as unknown, not read
//	  UsableBytes         int64        v4 and later; written as unknown, not read
//	  IsCordoned          bool         v5; written as false, not read
//	  tagged fields                    v2 and later
//	tagged fields                      v2 and later
//
// Response header v0 for v0 and v1, v1 for v2 and later.
//
// Source: DescribeLogDirsResponse.json; KIP-113, KIP-784 (v3), KIP-827 (v4), KIP-1066 (v5).
type DescribeLogDirsResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	// ErrorCode is [ErrNone] below v3. In those versions, a caller without permission gets
	// no directories instead of an error.
	ErrorCode ErrorCode
	Dirs      []LogDir
}

// A LogDir is one log directory of a broker.
type LogDir struct {
	// ErrorCode is KAFKA_STORAGE_ERROR if the directory is offline.
	ErrorCode ErrorCode
	Path      string
	Topics    []LogDirTopic
}

// A LogDirTopic has the partitions of one topic in a [LogDir]. While a partition moves between
// two directories of a broker, both list it.
type LogDirTopic struct {
	Name       string
	Partitions []int32
}

// The smallest sizes of the elements in any version, in bytes.
const (
	minLogDir          = 2 + 1 + 1 + 1
	minLogDirPartition = 4 + 8 + 8 + 1
)

// volumeSizeUnknown is the default of TotalBytes and UsableBytes.
const volumeSizeUnknown = -1

// APIKey returns [APIKeyDescribeLogDirs].
func (*DescribeLogDirsResponse) APIKey() APIKey { return APIKeyDescribeLogDirs }

func (m *DescribeLogDirsResponse) check(v Version) error {
	c := checker{message: "DescribeLogDirsResponse", version: v}
	c.spoken(APIKeyDescribeLogDirs)
	for _, dir := range m.Dirs {
		c.string("LogDir", dir.Path)
		for _, t := range dir.Topics {
			c.string("Name", t.Name)
		}
	}
	return c.err
}

// Encode appends the body; see [Request]. It omits fields that the version lacks.
func (m *DescribeLogDirsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyDescribeLogDirs, v)
	w.int32(m.ThrottleMillis)
	if v >= 3 {
		w.int16(int16(m.ErrorCode))
	}
	w.array(len(m.Dirs))
	for i := range m.Dirs {
		m.Dirs[i].encode(&w, v)
	}
	w.tags()
	return w.dst, nil
}

func (d *LogDir) encode(w *writer, v Version) {
	w.int16(int16(d.ErrorCode))
	w.string(d.Path)
	w.array(len(d.Topics))
	for i := range d.Topics {
		d.Topics[i].encode(w)
	}
	if v >= 4 {
		w.int64(volumeSizeUnknown)
		w.int64(volumeSizeUnknown)
	}
	if v >= 5 {
		w.bool(false)
	}
	w.tags()
}

func (t *LogDirTopic) encode(w *writer) {
	w.string(t.Name)
	w.array(len(t.Partitions))
	for _, partition := range t.Partitions {
		w.int32(partition)
		w.int64(0)
		w.int64(0)
		w.bool(false)
		w.tags()
	}
	w.tags()
}

// Decode fills the message from a body; see [Request].
func (m *DescribeLogDirsResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "DescribeLogDirsResponse", version: v}
	r.body(APIKeyDescribeLogDirs)
	d := DescribeLogDirsResponse{ThrottleMillis: r.int32("ThrottleTimeMs")}
	if v >= 3 {
		d.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	}
	if n := r.array("Results", minLogDir); n > 0 {
		d.Dirs = make([]LogDir, n)
	}
	r.enter("Results")
	for i := range d.Dirs {
		r.at(i)
		d.Dirs[i].decode(&r, v)
	}
	r.leave()
	r.tags()
	return decoded(m, d, r.end())
}

func (d *LogDir) decode(r *reader, v Version) {
	d.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	d.Path = r.string("LogDir")
	if n := r.topics(); n > 0 {
		d.Topics = make([]LogDirTopic, n)
	}
	r.enter("Topics")
	for i := range d.Topics {
		r.at(i)
		d.Topics[i].decode(r)
	}
	r.leave()
	if v >= 4 {
		r.int64("TotalBytes")
		r.int64("UsableBytes")
	}
	if v >= 5 {
		r.bool("IsCordoned")
	}
	r.tags()
}

func (t *LogDirTopic) decode(r *reader) {
	t.Name = r.string("Name")
	t.Partitions = r.numbers.array(r, "Partitions", minLogDirPartition)
	r.enter("Partitions")
	for i := range t.Partitions {
		r.at(i)
		t.Partitions[i] = r.int32("PartitionIndex")
		r.int64("PartitionSize")
		r.int64("OffsetLag")
		r.bool("IsFutureKey")
		r.tags()
	}
	r.leave()
	r.tags()
}
