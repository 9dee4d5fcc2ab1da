package kafkawire

func (c *codec) string(field string, p *string) {
	switch {
	case c.decoding:
		*p = c.r.string(field)
	case c.writing:
		c.w.string(*p)
	default:
		c.check.string(field, *p)
	}
}

// nullableString reads null as "", and writes "" as null.
func (c *codec) nullableString(field string, p *string) {
	if c.writing && *p == "" {
		c.w.nullString()
		return
	}
	c.lenientString(field, p)
}

// optionalString encodes or decodes a nullable string where null and "" differ. Null is a nil pointer.
func (c *codec) optionalString(field string, p **string) {
	switch {
	case c.decoding:
		if n := c.r.stringLength(field); n != null {
			*p = new(c.r.substring(n))
		}
	case *p != nil:
		c.string(field, *p)
	case c.writing:
		c.w.nullString()
	}
}

func (c *codec) strings(field string, p *[]string) {
	n := c.length(field, c.r.minString(), len(*p))
	if c.decoding {
		*p = c.r.strings(field, n)
		return
	}
	for i := range *p {
		c.string(field, &(*p)[i])
	}
}

func (c *codec) bytes(field string, p *[]byte) {
	if c.decoding {
		*p = c.r.copied(c.r.notNull(field, c.r.bytesLength(field)))
	} else if c.writing {
		c.w.bytes(*p)
	}
}

// The lenient methods below decode null as an empty value, but never write null.

func (c *codec) lenientString(field string, p *string) {
	if c.decoding {
		*p = c.r.nullableString(field)
		return
	}
	c.string(field, p)
}

func (c *codec) lenientStrings(field string, p *[]string) {
	if !c.skipNull(field, c.r.minString()) {
		c.strings(field, p)
	}
}

func (c *codec) lenientBytes(field string, p *[]byte) {
	if c.decoding {
		*p = c.r.copied(c.r.bytesLength(field))
		return
	}
	c.bytes(field, p)
}
