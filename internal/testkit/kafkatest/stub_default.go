package kafkatest

import (
	"hash/fnv"
	"maps"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has the default behavior of a Stub, which follows the behavior observed on real Apache Kafka brokers.

// Default is the Handler that responds like a healthy Kafka broker.
func Default(r *Request) {
	answer := r.Conn.stub.defaultAnswer(r)
	if answer == nil {
		r.Conn.Close() // as Kafka does when it doesn't understand a request
		return
	}
	if r.Key == kafkawire.APIKeyAPIVersions && answer.(*kafkawire.APIVersionsResponse).ErrorCode == kafkawire.ErrUnsupportedVersion {
		r.ReplyAs(r.CorrelationID, 0, answer)
		return
	}
	r.Reply(answer)
}

// DefaultAnswer returns the response that Default would send, so that a handler can change it. It returns nil if
// Default would close the connection.
func (r *Request) DefaultAnswer() kafkawire.Response { return r.Conn.stub.defaultAnswer(r) }

func (s *Stub) defaultAnswer(r *Request) kafkawire.Response {
	s.mu.Lock()
	versions, offered := s.apis[r.Key]
	s.mu.Unlock()
	switch {
	case !offered:
		return nil
	case r.Key == kafkawire.APIKeyAPIVersions:
		return s.apiVersions(versions.Contains(r.Version))
	case !versions.Contains(r.Version):
		return nil
	}
	switch r.Key {
	case kafkawire.APIKeyFindCoordinator:
		if r.Keys == nil && r.Version < 4 {
			return nil // the request could not be decoded
		}
		return s.findCoordinator(r)
	case kafkawire.APIKeyMetadata:
		return s.metadata(r)
	case kafkawire.APIKeyDescribeConfigs:
		return s.brokerID(r)
	case kafkawire.APIKeySaslHandshake: // as on a listener without SASL
		return &kafkawire.SaslHandshakeResponse{ErrorCode: kafkawire.ErrIllegalSaslState}
	case kafkawire.APIKeySaslAuthenticate:
		return &kafkawire.SaslAuthenticateResponse{ErrorCode: kafkawire.ErrIllegalSaslState}
	default:
		return nil
	}
}

// apiVersions returns a response that lists all supported APIs. If versionKnown is false, the response has the error
// UNSUPPORTED_VERSION and lists only ApiVersions (KIP-511). A stub that imitates Kafka before 2.4 lists no APIs with
// that error.
func (s *Stub) apiVersions(versionKnown bool) kafkawire.Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := &kafkawire.APIVersionsResponse{}
	for _, key := range slices.Sorted(maps.Keys(s.apis)) {
		answer.APIs = append(answer.APIs, kafkawire.APIVersionRange{Key: key, Min: s.apis[key].Min, Max: s.apis[key].Max})
	}
	if versionKnown {
		return answer
	}
	answer.ErrorCode = kafkawire.ErrUnsupportedVersion
	answer.APIs = slices.DeleteFunc(answer.APIs, func(a kafkawire.APIVersionRange) bool {
		return a.Key != kafkawire.APIKeyAPIVersions || a.Max < 3
	})
	return answer
}

func (s *Stub) metadata(r *Request) kafkawire.Response {
	var asked kafkawire.MetadataRequest
	if asked.Decode(r.Body, r.Version) != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := &kafkawire.MetadataResponse{Brokers: slices.Clone(s.brokers), ClusterID: s.clusterID, ControllerID: kafkawire.NoNode}
	if len(s.brokers) > 0 {
		answer.ControllerID = s.brokers[0].NodeID
	}
	for _, topic := range asked.Topics {
		answer.Topics = append(answer.Topics, kafkawire.MetadataTopic{ErrorCode: kafkawire.ErrUnknownTopicOrPartition, Name: topic})
	}
	return answer
}

// brokerID answers a DescribeConfigs request with the stub's broker.id. Like Kafka, it rejects a request for another
// broker's configs.
func (s *Stub) brokerID(r *Request) kafkawire.Response {
	var asked kafkawire.DescribeConfigsRequest
	if asked.Decode(r.Body, r.Version) != nil || len(asked.Resources) != 1 || asked.Resources[0].Type != kafkawire.ConfigResourceBroker {
		return nil
	}
	id, result := strconv.Itoa(int(s.node)), kafkawire.DescribedConfigs{Type: kafkawire.ConfigResourceBroker, Name: asked.Resources[0].Name}
	if result.Name == id {
		result.Settings = []kafkawire.ConfigSetting{{Name: "broker.id", Value: id}}
	} else {
		result.ErrorCode = kafkawire.ErrInvalidRequest
		result.ErrorMessage = "Unexpected broker id, expected " + id + " or empty string, but received " + result.Name
	}
	return &kafkawire.DescribeConfigsResponse{Resources: []kafkawire.DescribedConfigs{result}}
}

func (s *Stub) findCoordinator(r *Request) kafkawire.Response {
	answer := &kafkawire.FindCoordinatorResponse{}
	for _, key := range r.Keys {
		row := s.row(r, key)
		if r.Version < 4 {
			row.Key = ""
		}
		answer.Coordinators = append(answer.Coordinators, row)
	}
	return answer
}

func (s *Stub) row(r *Request, key string) kafkawire.Coordinator {
	row := s.Coordinator(r.KeyType, key)
	if r.KeyType < kafkawire.KeyTypeGroup || r.KeyType > kafkawire.KeyTypeShare ||
		r.KeyType == kafkawire.KeyTypeShare && r.Version < 6 {
		row = NoCoordinator(kafkawire.ErrInvalidRequest)
	}
	row.Key = key
	if row.ErrorMessage == "" && r.Version < 4 {
		row.ErrorMessage = row.ErrorCode.Name()
	}
	return row
}

// Coordinator returns the stub's FindCoordinator result for a key of a supported type. It picks a broker by hashing the
// key, unless [Stub.SetCoordinator] has overridden that choice.
func (s *Stub) Coordinator(keyType kafkawire.KeyType, key string) kafkawire.Coordinator {
	s.mu.Lock()
	decide, brokers := s.coordinator, s.brokers
	s.mu.Unlock()
	if decide != nil {
		return decide(keyType, key)
	}
	if keyType == kafkawire.KeyTypeShare {
		if _, err := kafkawire.ParseSharePartition(key); err != nil {
			return NoCoordinator(kafkawire.ErrInvalidRequest)
		}
	}
	if len(brokers) == 0 {
		return NoCoordinator(kafkawire.ErrCoordinatorNotAvailable)
	}
	h := fnv.New32a()
	h.Write([]byte{byte(keyType)})
	h.Write([]byte(key))
	return CoordinatorAt(brokers[h.Sum32()%uint32(len(brokers))])
}

// CoordinatorAt returns a result with b as the coordinator.
func CoordinatorAt(b kafkawire.MetadataBroker) kafkawire.Coordinator {
	return kafkawire.Coordinator{NodeID: b.NodeID, Host: b.Host, Port: b.Port}
}

// NoCoordinator returns a result with the given error code and no coordinator.
func NoCoordinator(code kafkawire.ErrorCode) kafkawire.Coordinator {
	return kafkawire.Coordinator{NodeID: kafkawire.NoNode, Port: -1, ErrorCode: code}
}
