package kafkawire

// A groupIDsCodec encodes and decodes one of the four requests that describe groups.
type groupIDsCodec struct {
	key     APIKey
	message string
	ids     string // the name of the first field
	options layout // the other fields
}

func (c *groupIDsCodec) encode(dst []byte, ids []string, v Version) ([]byte, error) {
	check := checker{message: c.message, version: v}
	check.spoken(c.key)
	if check.strings(c.ids, ids); check.err != nil {
		return dst, check.err
	}
	w := writeBody(dst, c.key, v)
	w.strings(ids)
	w.emptyStruct(c.options, v)
	return w.dst, nil
}

func (c *groupIDsCodec) decode(ids *[]string, src []byte, v Version) error {
	r := reader{src: src, message: c.message, version: v}
	r.body(c.key)
	d := r.strings(c.ids, r.array(c.ids, r.minString()))
	r.skipStructs(c.options, 1)
	return decoded(ids, d, r.end())
}
