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

func (m *DescribeConfigsResponse) fields(c *codec) {
	c.int32("ThrottleTimeMs", &m.ThrottleMillis)
	structs(c, "Results", minDescribedConfigs, &m.Resources, func(d *DescribedConfigs) {
		c.errorCode(&d.ErrorCode)
		c.nullableString("ErrorMessage", &d.ErrorMessage)
		c.int8("ResourceType", (*int8)(&d.Type))
		c.string("ResourceName", &d.Name)
		structs(c, "Configs", minConfigSetting, &d.Settings, func(s *ConfigSetting) { s.fields(c) })
	})
}

func (s *ConfigSetting) fields(c *codec) {
	c.string("Name", &s.Name)
	c.nullableString("Value", &s.Value)
	c.unusedBool("ReadOnly", false)
	if c.version == 0 {
		c.bool("IsDefault", &s.Inherited)
	} else {
		s.sourceField(c)
	}
	c.unusedBool("IsSensitive", false)
	if c.version >= 1 {
		c.emptyArray("Synonyms")
	}
	if c.version >= 3 {
		c.unusedInt8("ConfigType", 0)
		c.unusedNullableString("Documentation")
	}
}

// source maps Inherited to the field ConfigSource, and back.
// sourceField handles ConfigSource, of which only Inherited is kept.
func (s *ConfigSetting) sourceField(c *codec) {
	source := int8(configSourceUnknown)
	if s.Inherited {
		source = configSourceDefault
	}
	c.int8("ConfigSource", &source)
	if c.decoding {
		s.Inherited = configSourceBroker <= source && source <= configSourceDefault
	}
}

// Encode appends the body; see [Request].
func (m *DescribeConfigsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeConfigsResponse", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *DescribeConfigsResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeConfigsResponse", m.APIKey(), v)
	var d DescribeConfigsResponse
	d.fields(&c)
	return decoded(m, d, c.end())
}
