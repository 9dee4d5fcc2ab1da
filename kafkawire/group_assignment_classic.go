package kafkawire

// In a classic group, a member's subscription and assignment are messages of the consumer protocol, which DescribeGroups
// carries as opaque bytes. Clients write these bytes, and may get them wrong. So if they can't be decoded, only the
// group's Assignment is lost, and the rest of the response is still returned.

// classicSubscription encodes or decodes a ConsumerProtocolSubscription.
func (s *assignmentCodec) classicSubscription(c *codec, field string) {
	inner := c.embedded(field)
	if c.decoding && inner.r.left() == 0 {
		s.unreadable = true
	}
	s.consumerMessage(c, &inner, func() { s.topicNames(&inner, "Topics") })
	if s.index == 0 {
		s.firstSubscribed = s.subscribed
	}
	s.SubscriptionsDiffer = s.SubscriptionsDiffer || s.subscribed != s.firstSubscribed

	if c.decoding && (s.index == 0 || s.subscribed != s.firstSubscribed) {
		s.initOwnedEntries()
	}
}

// initOwnedEntries adds the current member's subscribed topics to the map s.Owned, with empty partition lists. That way,
// the map also shows subscribed topics that have no partition assigned. Existing entries are kept. Topics beyond the limit
// of maxGroupTopics are left out.
func (s *assignmentCodec) initOwnedEntries() {
	for n, topic := range s.Topics {
		if _, known := s.Owned[topic.Name]; known || !s.subscribed[n] {
			continue
		}

		if s.Owned == nil {
			s.Owned = map[string][]int32{}
		}
		s.Owned[topic.Name] = nil
	}
}

// classicAssignment encodes or decodes a ConsumerProtocolAssignment. The bytes field that holds it is empty if the
// group's leader left the member out of the assignment.
func (s *assignmentCodec) classicAssignment(c *codec, field string) {
	inner := c.embedded(field)
	count := &s.member.Partitions
	s.consumerMessage(c, &inner, func() {
		inner.summedStructs("TopicPartitions", minTopic, oneIf(*count > 0), func() {
			n := s.topicPartitions(&inner, count)
			if n >= 0 && !s.subscribed[n] {
				s.Misassigned = true
			}
		})
	})
	s.handedOut += *count
}

// embedded returns a new codec for a message that is nested in a bytes field. When decoding, it consumes the field, and
// the new codec reads the field's contents. When encoding, the new codec writes to its own buffer, which the caller must
// then write as the field.
func (c *codec) embedded(field string) codec {
	inner := codec{decoding: c.decoding, writing: c.writing}
	if c.decoding {
		inner.r.src = c.r.next(c.r.notNull(field, c.r.bytesLength(field)))
	}
	return inner
}

// consumerMessage encodes or decodes a consumer's subscription or assignment, which Kafka nests in a bytes field of the
// DescribeGroups response. c is the codec for the response, and inner is the codec for the nested message (see
// [codec.embedded]). The fields callback handles what follows the nested message's version number.
func (s *assignmentCodec) consumerMessage(c, inner *codec, fields func()) {
	switch {
	// Decode only the first fields of the nested message, because the rest differs between versions.
	case c.decoding && !s.unreadable && inner.r.left() > 0:
		inner.unusedInt16("Version")
		fields()
		s.unreadable = inner.r.err != nil
	// Always encode the nested message as v0.
	case c.writing && len(s.Members) > 0:
		inner.unusedInt16("Version")
		fields()
		inner.nullArray("UserData")
		c.w.bytes(inner.w.dst)
	case c.writing:
		c.w.bytes(nil)
	}
}
