package kafkawire

// DecodeEachTopic fills Brokers and ClusterID only, and calls visit for each topic instead of keeping it. Decoded, all
// topics of a cluster take many times their bytes. The topic is valid only during the call.
func (m *MetadataResponse) DecodeEachTopic(src []byte, v Version, visit func(*MetadataTopic)) error {
	c := decoder(src, "MetadataResponse", APIKeyMetadata, v)
	r := &c.r
	d := MetadataResponse{ControllerID: NoNode}
	d.headFields(&c)
	if v >= 1 {
		r.int32("ControllerId")
	}
	var topic MetadataTopic
	var partitions blocks[MetadataPartition]
	n := r.array("Topics", minMetadataTopic)
	r.enter("Topics")
	for i := 0; i < n && r.err == nil; i++ {
		r.at(i)
		topic.fields(&c, &partitions)
		r.tags()
		if r.err == nil {
			visit(&topic)
		}
	}
	r.leave()
	return decoded(m, d, r.err)
}
