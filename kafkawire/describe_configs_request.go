package kafkawire

// A ConfigResourceType is the type of a resource that has settings. Source: Kafka's
// class ConfigResource.
type ConfigResourceType int8

// The resources whose settings coordsvc reads.
const (
	ConfigResourceTopic  ConfigResourceType = 2
	ConfigResourceBroker ConfigResourceType = 4
)

// A DescribeConfigsRequest (key 32, v0 to v4) reads settings of topics and brokers.
//
//	Resources             []Resource
//	  ResourceType        int8
//	  ResourceName        string
//	  ConfigurationKeys   []string    nullable
//	  tagged fields                   v4 and later
//	IncludeSynonyms       bool        v1 and later; written as false, not read
//	IncludeDocumentation  bool        v3 and later; written as false, not read
//	tagged fields                     v4 and later
//
// Request header v1 for v0 to v3, v2 for v4.
//
// Only the broker itself returns the settings of a broker.
//
// Source: DescribeConfigsRequest.json; KIP-133, KIP-226 (v1), KIP-569 (v3).
type DescribeConfigsRequest struct {
	Resources []ConfigResource
}

// A ConfigResource selects settings of one topic or broker.
type ConfigResource struct {
	Type ConfigResourceType
	Name string // of the topic, or the node id of the broker
	// Settings are the names of the settings to read.
	Settings []string
}

// minConfigResource is the smallest size of a resource in any version, in bytes: that
// of v4, with an empty name, no setting and no tagged field.
const minConfigResource = 1 + 1 + 1 + 1

// APIKey returns [APIKeyDescribeConfigs].
func (*DescribeConfigsRequest) APIKey() APIKey { return APIKeyDescribeConfigs }

func (m *DescribeConfigsRequest) fields(c *codec) {
	structs(c, "Resources", minConfigResource, &m.Resources, func(r *ConfigResource) {
		c.int8("ResourceType", (*int8)(&r.Type))
		c.string("ResourceName", &r.Name)
		c.lenientStrings("ConfigurationKeys", &r.Settings)
	})
	if c.version >= 1 {
		c.unusedBool("IncludeSynonyms", false)
	}
	if c.version >= 3 {
		c.unusedBool("IncludeDocumentation", false)
	}
}

// Encode appends the body; see [Request].
func (m *DescribeConfigsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeConfigsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request]. It reads a null list of settings
// as an empty one.
func (m *DescribeConfigsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeConfigsRequest", m.APIKey(), v)
	var d DescribeConfigsRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
