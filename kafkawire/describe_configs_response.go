package kafkawire

// A DescribeConfigsResponse (key 32, v0 to v4) has the settings of each resource of the
// request.
//
//	ThrottleTimeMs   int32
//	Results          []Result
//	  ErrorCode      int16
//	  ErrorMessage   nullable string
//	  ResourceType   int8
//	  ResourceName   string
//	  Configs        []Config
//	    Name         string
//	    Value        nullable string
//	    ReadOnly     bool             written as false, not read
//	    IsDefault    bool             v0
//	    ConfigSource int8             v1 and later; read and written only as Inherited
//	    IsSensitive  bool             written as false, not read
//	    Synonyms     []Synonym        v1 and later; must be empty
//	    ConfigType   int8             v3 and later; written as unknown, not read
//	    Documentation nullable string v3 and later; written as null, not read
//	    tagged fields                 v4 and later
//	  tagged fields                   v4 and later
//	tagged fields                     v4 and later
//
// Response header v0 for v0 to v3, v1 for v4.
//
// Source: DescribeConfigsResponse.json; KIP-133, KIP-226 (v1), KIP-569 (v3).
type DescribeConfigsResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Resources      []DescribedConfigs
}

// DescribedConfigs are the settings of one resource, or why there are none.
type DescribedConfigs struct {
	ErrorCode    ErrorCode
	Type         ConfigResourceType
	ErrorMessage string // null and "" are one: "" is written as null
	Name         string
	Settings     []ConfigSetting
}

// A ConfigSetting is one setting of a topic or broker.
type ConfigSetting struct {
	Name  string
	Value string // "" also for a null value, such as that of a secret
	// Inherited reports that the value is a default of the broker that responded, or of the cluster.
	// In v0, newer brokers report this only for the built-in defaults of Kafka.
	Inherited bool
}

// The smallest sizes in any version, in bytes: of a resource without a setting, and of
// a setting with empty texts.
const (
	minDescribedConfigs = 2 + 1 + 1 + 1 + 1 + 1
	minConfigSetting    = 2 + 2 + 1 + 1 + 1
)

// The numbers of sources. From configSourceBroker to configSourceDefault, a topic inherits the value.
const (
	configSourceUnknown = -1
	configSourceBroker  = 2
	configSourceDefault = 5
)

// APIKey returns [APIKeyDescribeConfigs].
func (*DescribeConfigsResponse) APIKey() APIKey { return APIKeyDescribeConfigs }

func (m *DescribeConfigsResponse) check(v Version) error {
	c := checker{message: "DescribeConfigsResponse", version: v}
	c.spoken(APIKeyDescribeConfigs)
	for i := range m.Resources {
		d := &m.Resources[i]
		c.string("ErrorMessage", d.ErrorMessage)
		c.string("ResourceName", d.Name)
		for _, s := range d.Settings {
			c.string("Name", s.Name)
			c.string("Value", s.Value)
		}
	}
	return c.err
}

// Encode appends the body; see [Request].
func (m *DescribeConfigsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyDescribeConfigs, v)
	w.int32(m.ThrottleMillis)
	w.array(len(m.Resources))
	for i := range m.Resources {
		d := &m.Resources[i]
		w.int16(int16(d.ErrorCode))
		w.stringOrNull(d.ErrorMessage)
		w.int8(int8(d.Type))
		w.string(d.Name)
		w.array(len(d.Settings))
		for j := range d.Settings {
			d.Settings[j].encode(&w, v)
		}
		w.tags()
	}
	w.tags()
	return w.dst, nil
}

func (s *ConfigSetting) encode(w *writer, v Version) {
	w.string(s.Name)
	w.stringOrNull(s.Value)
	w.bool(false)
	switch {
	case v == 0:
		w.bool(s.Inherited)
	case s.Inherited:
		w.int8(configSourceDefault)
	default:
		w.int8(configSourceUnknown)
	}
	w.bool(false)
	if v >= 1 {
		w.array(0)
	}
	if v >= 3 {
		w.int8(0)
		w.nullString()
	}
	w.tags()
}

// Decode fills the message from a body; see [Request].
func (m *DescribeConfigsResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "DescribeConfigsResponse", version: v}
	r.body(APIKeyDescribeConfigs)
	d := DescribeConfigsResponse{ThrottleMillis: r.int32("ThrottleTimeMs")}
	if n := r.array("Results", minDescribedConfigs); n > 0 {
		d.Resources = make([]DescribedConfigs, n)
	}
	r.enter("Results")
	for i := range d.Resources {
		r.at(i)
		d.Resources[i].decode(&r, v)
	}
	r.leave()
	r.tags()
	return decoded(m, d, r.end())
}

func (d *DescribedConfigs) decode(r *reader, v Version) {
	d.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	d.ErrorMessage = r.nullableString("ErrorMessage")
	d.Type = ConfigResourceType(r.int8("ResourceType"))
	d.Name = r.string("ResourceName")
	if n := r.array("Configs", minConfigSetting); n > 0 {
		d.Settings = make([]ConfigSetting, n)
	}
	r.enter("Configs")
	for i := range d.Settings {
		r.at(i)
		d.Settings[i].decode(r, v)
	}
	r.leave()
	r.tags()
}

func (s *ConfigSetting) decode(r *reader, v Version) {
	s.Name = r.string("Name")
	s.Value = r.nullableString("Value")
	r.bool("ReadOnly")
	if v == 0 {
		s.Inherited = r.bool("IsDefault")
	} else {
		source := r.int8("ConfigSource")
		s.Inherited = configSourceBroker <= source && source <= configSourceDefault
	}
	r.bool("IsSensitive")
	if v >= 1 {
		r.none("Synonyms")
	}
	if v >= 3 {
		r.int8("ConfigType")
		r.nullableString("Documentation")
	}
	r.tags()
}
