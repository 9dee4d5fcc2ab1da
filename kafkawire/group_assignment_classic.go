package kafkawire

// In a classic group, the subscription and the assignment of a member are messages of the consumer protocol,
// which DescribeGroups carries as bytes. A client has written them, so an error does not spoil the response.

// classicSubscription handles a ConsumerProtocolSubscription.
func (s *summer) classicSubscription(c *codec, field string) {
	inner := c.embedded(field)
	if c.decoding && inner.r.left() == 0 {
		s.unreadable = true
	}
	s.consumerMessage(c, &inner, func() { s.topicNames(&inner, "Topics") })
	if s.index == 0 {
		s.first = s.subscribed
	}
	s.SubscriptionsDiffer = s.SubscriptionsDiffer || s.subscribed != s.first

	if c.decoding && (s.index == 0 || s.subscribed != s.first) {
		s.addSubscribed()
	}
}

// addSubscribed gives each topic of the current member an entry in Owned.
func (s *summer) addSubscribed() {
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

// classicAssignment handles a ConsumerProtocolAssignment. It is empty if the leader of the group has left the
// member out.
func (s *summer) classicAssignment(c *codec, field string) {
	inner := c.embedded(field)
	count := &s.member.Partitions
	s.consumerMessage(c, &inner, func() {
		inner.summedStructs("TopicPartitions", minTopic, oneIf(*count > 0), func() {
			n := s.topicPartitions(&inner, count)
			if n >= 0 && !s.subscribed[n] && s.Stray == nil {
				s.Stray = &StrayAssignment{Member: s.index, Topic: s.Topics[n].Name}
			}
		})
	})
	s.handedOut += *count
}

// embedded returns a codec for the message in a field of bytes. A decoder reads the field here, whereas an encoder
// must write it once the message is complete.
func (c *codec) embedded(field string) codec {
	inner := codec{decoding: c.decoding, writing: c.writing}
	if c.decoding {
		inner.r.src = c.r.next(c.r.notNull(field, c.r.bytesLength(field)))
	}
	return inner
}

// consumerMessage handles a message that is embedded in c: a version, the given fields, and user data. A decoder
// stops before the user data, because only the start of the message is the same in all its versions.
func (s *summer) consumerMessage(c, inner *codec, fields func()) {
	switch {
	case c.decoding && !s.unreadable && inner.r.left() > 0:
		inner.unusedInt16("Version")
		fields()
		s.unreadable = inner.r.err != nil
	case c.writing && len(s.Members) > 0:
		inner.unusedInt16("Version")
		fields()
		inner.nullArray("UserData")
		c.w.bytes(inner.w.dst)
	case c.writing:
		c.w.bytes(nil)
	}
}
