package kafkawire

// bool reads any byte but 0 as true, as Kafka does.
func (c *codec) bool(field string, p *bool) {
	if c.decoding {
		*p = c.r.int8(field) != 0
	} else if c.writing {
		c.w.bool(*p)
	}
}

func (c *codec) int8(field string, p *int8) {
	if c.decoding {
		*p = c.r.int8(field)
	} else if c.writing {
		c.w.int8(*p)
	}
}

func (c *codec) int16(field string, p *int16) {
	if c.decoding {
		*p = c.r.int16(field)
	} else if c.writing {
		c.w.int16(*p)
	}
}

func (c *codec) uint16(field string, p *uint16) {
	if c.decoding {
		*p = uint16(c.r.int16(field))
	} else if c.writing {
		c.w.int16(int16(*p))
	}
}

func (c *codec) int32(field string, p *int32) {
	if c.decoding {
		*p = c.r.int32(field)
	} else if c.writing {
		c.w.int32(*p)
	}
}

func (c *codec) int64(field string, p *int64) {
	if c.decoding {
		*p = c.r.int64(field)
	} else if c.writing {
		c.w.int64(*p)
	}
}

func (c *codec) uuid(field string, p *[16]byte) {
	if c.decoding {
		*p = c.r.uuid(field)
	} else if c.writing {
		c.w.uuid(*p)
	}
}

func (c *codec) errorCode(p *ErrorCode) { c.int16("ErrorCode", (*int16)(p)) }

func (c *codec) int32s(field string, p *[]int32) {
	if c.decoding {
		*p = c.r.int32s(field)
	} else if c.writing {
		c.w.int32s(*p)
	}
}
