package kafkawire

import "fmt"

// An APIVersionsRequest (API key 18, v0 to v5) asks which APIs and versions a broker supports. It is the first request
// on a connection, and the only request that is safe to send in a version that the broker doesn't know. From Kafka 0.10
// on, the broker then responds with UNSUPPORTED_VERSION. Older brokers close the connection, or never respond.
//
//	ClientSoftwareName     string           v3 and later
//	ClientSoftwareVersion  string           v3 and later
//	ClusterId              nullable string  v5
//	NodeId                 int32            v5; -1 is none
//	tagged fields                           v3 and later
//
// The request uses header v1 in versions 0 to 2, and header v2 in versions 3 and later. On a new connection, coordsvc
// sends ApiVersions v3 by default, because higher versions make some brokers reset the connection. It sends v5, to find
// out the broker's node id, only if the first response shows that the broker supports v5.
//
// Source: ApiVersionsRequest.json; KIP-35 (v0), KIP-511 (v3), KIP-1242 (v5).
type APIVersionsRequest struct {
	// ClientSoftwareName and ClientSoftwareVersion show up in the broker's
	// metrics. A broker responds with INVALID_REQUEST unless both match
	// [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
	ClientSoftwareName    string
	ClientSoftwareVersion string
	// ClusterID and NodeID name the broker that the client expects to reach. Any other broker returns
	// REBOOTSTRAP_REQUIRED. Set both, or use nil and [NoNode] while bootstrapping.
	ClusterID *string
	NodeID    int32
}

// APIKey returns [APIKeyAPIVersions].
func (*APIVersionsRequest) APIKey() APIKey { return APIKeyAPIVersions }

func (m *APIVersionsRequest) fields(c *codec) {
	if c.version >= 3 {
		c.string("ClientSoftwareName", &m.ClientSoftwareName)
		c.string("ClientSoftwareVersion", &m.ClientSoftwareVersion)
	}
	if c.version >= 5 {
		c.optionalString("ClusterId", &m.ClusterID)
		c.int32("NodeId", &m.NodeID)
		if (m.ClusterID == nil) != (m.NodeID == NoNode) {
			c.refuse("NodeId", fmt.Errorf("%w: cluster id and node id go together, or are nil and %d", ErrNotExpressible, NoNode))
		}
	}
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *APIVersionsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ApiVersionsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v. Below v5, NodeID is [NoNode].
func (m *APIVersionsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ApiVersionsRequest", m.APIKey(), v)
	d := APIVersionsRequest{NodeID: NoNode}
	d.fields(&c)
	return decoded(m, d, c.end())
}
