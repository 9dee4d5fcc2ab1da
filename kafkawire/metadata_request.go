package kafkawire

import "fmt"

// A MetadataRequest (key 3, v0 to v12) asks for the brokers of the cluster, and
// for topics: some, all or none.
//
//	Topics                              []Topic          nullable from v1 on
//	  TopicId                           uuid             v10 and later; written as zero, not read
//	  Name                              string           nullable from v10 on
//	  tagged fields                                      v9 and later
//	AllowAutoTopicCreation              bool             v4 and later
//	IncludeClusterAuthorizedOperations  bool             v8 to v10
//	IncludeTopicAuthorizedOperations    bool             v8 and later; written as false, not read
//	tagged fields                                        v9 and later
//
// Request header v1 for v0 to v8, v2 for v9 and later. Topics are asked for by
// name only; a request by topic id (v12) is not decoded.
//
// Source: MetadataRequest.json; KIP-4 (v1, v4), KIP-516 (v10).
type MetadataRequest struct {
	// Topics names the topics to describe. An empty list asks only for the brokers, which needs v1 or
	// later.
	Topics []string
	// AllTopics asks for every topic, and Topics must be empty then.
	AllTopics bool
	// AllowAutoTopicCreation lets the broker create those of Topics that it does
	// not have. Versions below v4 can't forbid that, so Encode rejects a request that names topics
	// without this field.
	AllowAutoTopicCreation bool
	// ClusterOperations requests the caller's permissions on the cluster. Versions
	// other than v8 to v10 cannot return them, and leave the field out.
	ClusterOperations bool
}

// APIKey returns [APIKeyMetadata].
func (*MetadataRequest) APIKey() APIKey { return APIKeyMetadata }

func (m *MetadataRequest) fields(c *codec) {
	if c.checking() {
		m.check(c)
	}
	m.topicsField(c)
	if c.version >= 4 {
		c.bool("AllowAutoTopicCreation", &m.AllowAutoTopicCreation)
	}
	if c.version >= 8 && c.version <= 10 {
		c.bool("IncludeClusterAuthorizedOperations", &m.ClusterOperations)
	}
	if c.version >= 8 {
		c.unusedBool("IncludeTopicAuthorizedOperations", false)
	}
}

// check refuses a selection of topics that the version cannot express.
func (m *MetadataRequest) check(c *codec) {
	switch {
	case m.AllTopics && len(m.Topics) > 0:
		c.refuse("Topics", fmt.Errorf("%w: all topics, and %d by name", ErrNotExpressible, len(m.Topics)))
	case c.version == 0 && !m.AllTopics && len(m.Topics) == 0:
		c.refuse("Topics", fmt.Errorf("%w: v0 has no way to ask for no topic, only for all", ErrNotExpressible))
	case c.version < 4 && !m.AllowAutoTopicCreation && len(m.Topics) > 0:
		c.refuse("AllowAutoTopicCreation", fmt.Errorf("%w: below v4 the broker may create the topics", ErrNotExpressible))
	}
}

// topicsField handles Topics. To select all topics, v0 has an empty array and later versions have null.
func (m *MetadataRequest) topicsField(c *codec) {
	size := c.r.minString()
	if c.version >= 9 {
		size++ // tagged fields
	}
	if c.version >= 10 {
		size += 16 // TopicId
	}
	if c.version >= 1 && c.isNull("Topics", size, &m.AllTopics) {
		return
	}
	structs(c, "Topics", size, &m.Topics, func(name *string) {
		if c.version >= 10 {
			c.unusedUUID("TopicId")
		}
		c.string("Name", name)
	})
	if c.decoding && c.version == 0 {
		m.AllTopics = m.Topics == nil
	}
}

// Encode appends the body; see [Request].
func (m *MetadataRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "MetadataRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *MetadataRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "MetadataRequest", m.APIKey(), v)
	d := MetadataRequest{AllowAutoTopicCreation: true}
	d.fields(&c)
	return decoded(m, d, c.end())
}
