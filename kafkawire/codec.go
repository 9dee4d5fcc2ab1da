package kafkawire

// A codec either encodes or decodes one message. Each message lists its fields once, in the order of Kafka's
// schema, in a method named fields. That method serves both directions, so they cannot disagree.
//
// A decoder walks over the fields once. An encoder walks over them twice: first to check them, so that a
// refused message writes nothing, and then to write them. Several goroutines may encode the same message,
// so fields may only change the message while decoding is set.
type codec struct {
	version  Version
	decoding bool
	writing  bool // is set during the second walk of an encoder

	r     reader
	check checker
	w     writer
}

func encoder(dst []byte, message string, key APIKey, v Version) codec {
	c := codec{version: v, w: writeBody(dst, key, v), check: checker{message: message, version: v}}
	c.check.spoken(key)
	return c
}

func decoder(src []byte, message string, key APIKey, v Version) codec {
	c := codec{version: v, decoding: true, r: reader{src: src, message: message, version: v}}
	c.r.body(key)
	return c
}

// encode checks the fields and then writes them. Like all callbacks of the codec, fields has to capture the
// codec, because passing it as an argument would move it to the heap.
func (c *codec) encode(fields func()) ([]byte, error) {
	fields()
	if c.check.err != nil {
		return c.w.dst, c.check.err
	}
	c.writing = true
	fields()
	c.w.tags()
	return c.w.dst, nil
}

// end reads the tagged fields of the message, and returns the first error of the decoder.
func (c *codec) end() error {
	c.r.tags()
	return c.r.end()
}

// checking reports whether this is the first walk of an encoder.
func (c *codec) checking() bool { return !c.decoding && !c.writing }

// fallBackToV0 gives the rest of the message the layout of v0, which must not be flexible.
func (c *codec) fallBackToV0() {
	c.version = 0
	c.r.flexible = false
	c.w.flexible = false
}

// refuse makes an encoder fail. A decoder ignores it.
func (c *codec) refuse(field string, err error) { c.check.refuse(field, err) }

// nullableStruct handles a struct that may be null. An encoder writes the struct if it is present.
func (c *codec) nullableStruct(field string, present bool, fields func()) {
	marker := int8(null)
	if present {
		marker = 1
	}
	c.int8(field, &marker)
	if marker >= 0 {
		fields()
		c.tags()
	}
}

// tags ends a struct.
func (c *codec) tags() {
	if c.decoding {
		c.r.tags()
	} else if c.writing {
		c.w.tags()
	}
}
