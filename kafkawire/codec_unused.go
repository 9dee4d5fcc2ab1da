package kafkawire

// The methods in this file handle wire fields that the Go message doesn't keep. Decoding skips such a field without
// allocating. Encoding writes a placeholder: the method's value argument if it has one, and otherwise an empty value such
// as 0 or null.

func (c *codec) unusedBool(field string, value bool)   { c.bool(field, &value) }
func (c *codec) unusedInt8(field string, value int8)   { c.int8(field, &value) }
func (c *codec) unusedInt16(field string)              { c.int16(field, new(int16)) }
func (c *codec) unusedInt32(field string, value int32) { c.int32(field, &value) }
func (c *codec) unusedInt64(field string, value int64) { c.int64(field, &value) }
func (c *codec) unusedUUID(field string)               { c.uuid(field, new([16]byte)) }

func (c *codec) unusedString(field, value string) {
	if c.decoding {
		c.r.stringView(field)
	} else if c.writing {
		c.w.string(value)
	}
}

func (c *codec) unusedNullableString(field string) {
	if c.decoding {
		c.r.next(c.r.stringLength(field))
	} else if c.writing {
		c.w.nullString()
	}
}

func (c *codec) unusedInt32s(field string) {
	for range c.length(field, 4, 0) {
		c.unusedInt32(field, 0)
	}
}

func (c *codec) unusedStrings(field string) {
	for range c.length(field, c.r.minString(), 0) {
		c.unusedString(field, "")
	}
}

func (c *codec) unusedStructs(field string, fields func()) { c.summedStructs(field, 1, 0, fields) }
