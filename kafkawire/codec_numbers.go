package kafkawire

import "encoding/binary"

// When decoding, the methods int16, int32, int64 and uuid read the bytes directly, instead of calling a method such as
// reader.int32. This saves a function call for each field, which adds up in a large response.

// bool encodes or decodes a boolean. As in Kafka, any byte other than 0 is true.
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
	if c.decoding && c.r.has(field, 2) {
		*p = int16(binary.BigEndian.Uint16(c.r.next(2)))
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
	if c.decoding && c.r.has(field, 4) {
		*p = int32(binary.BigEndian.Uint32(c.r.next(4)))
	} else if c.writing {
		c.w.int32(*p)
	}
}

func (c *codec) int64(field string, p *int64) {
	if c.decoding && c.r.has(field, 8) {
		*p = int64(binary.BigEndian.Uint64(c.r.next(8)))
	} else if c.writing {
		c.w.int64(*p)
	}
}

func (c *codec) uuid(field string, p *[16]byte) {
	if c.decoding && c.r.has(field, 16) {
		*p = [16]byte(c.r.next(16))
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
