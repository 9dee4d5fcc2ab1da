package kafkawire

import "fmt"

// In this file, size is the smallest number of bytes that an element of the array takes. A decoder refuses a
// length that cannot fit the bytes left, so it never allocates by a length that a hostile peer has made up.

// length handles the length of an array and returns it. An encoder writes n.
func (c *codec) length(field string, size, n int) int {
	if c.decoding {
		return c.r.array(field, size)
	}
	if c.writing {
		c.w.array(n)
	}
	return n
}

// structs handles an array of structs. It calls fields for each struct, and then handles its tagged fields.
func structs[T any](c *codec, field string, size int, list *[]T, fields func(*T)) {
	n := c.length(field, size, len(*list))
	if c.decoding && n > 0 {
		*list = make([]T, n)
	}
	elements(c, field, *list, fields)
}

// sharedStructs is like structs, but lets the many short arrays of one message share their allocations.
func sharedStructs[T any](c *codec, field string, size int, list *[]T, shared *blocks[T], fields func(*T)) {
	if c.decoding {
		*list = shared.array(&c.r, field, size)
	} else if c.writing {
		c.w.array(len(*list))
	}
	elements(c, field, *list, fields)
}

func elements[T any](c *codec, field string, list []T, fields func(*T)) {
	c.r.enter(field)
	for i := 0; i < len(list) && c.r.err == nil; i++ {
		c.r.at(i)
		fields(&list[i])
		c.tags()
	}
	c.r.leave()
}

// summedStructs handles an array of structs that the message does not keep as a list. A decoder calls fields
// for each struct that it finds, and an encoder calls it n times.
func (c *codec) summedStructs(field string, size, n int, fields func()) {
	for left := c.length(field, size, n); left > 0 && c.r.err == nil; left-- {
		fields()
		c.tags()
	}
}

const (
	// minTopic is the smallest size of a topic that has only a name and partitions, in bytes.
	minTopic = 1 + 1 + 1
	// maxTopics is far above any cluster's number of topics.
	maxTopics = 1_000_000
)

// topics handles an array of topics that have only a name and partitions. Such a topic can take 3 bytes in a
// message and 40 in memory, so the length has a limit of its own.
func topics[T any](c *codec, list *[]T, fields func(*T)) {
	c.atMost("Topics", minTopic, maxTopics, "%d topics; no cluster has more than %d")
	structs(c, "Topics", minTopic, list, fields)
}

// atMost makes a decoder refuse the next array if it is longer than limit. The format of the error gets the
// length and the limit.
func (c *codec) atMost(field string, size, limit int, format string) {
	if !c.decoding {
		return
	}
	if n := c.r.peekArray(field, size); n != null && n > limit {
		c.r.fail(field, fmt.Errorf("%w: "+format, ErrInvalidLength, n, limit))
	}
}

// oneStruct handles an array that must have exactly one struct.
func (c *codec) oneStruct(field string, fields func()) {
	start := c.r.off
	if n := c.length(field, 1, 1); n != 1 {
		c.r.failAt(start, field, fmt.Errorf("%w: %d elements instead of one", ErrInvalidLength, n))
	}
	c.onlyElement(field, fields)
}

// optionalStruct handles an array that has at most one struct. An encoder writes the struct if it is present.
func (c *codec) optionalStruct(field string, present bool, fields func()) {
	start := c.r.off
	n := c.length(field, 1, oneIf(present))
	if n > 1 {
		c.r.failAt(start, field, fmt.Errorf("%w: %d elements, but the request selected one", ErrInvalidLength, n))
	}
	if n == 1 {
		c.onlyElement(field, fields)
	}
}

func oneIf(present bool) int {
	if present {
		return 1
	}
	return 0
}

func (c *codec) onlyElement(field string, fields func()) {
	c.r.enter(field)
	fields()
	c.tags()
	c.r.leave()
}

// emptyArray handles an array that must be empty, because the request selected no element.
func (c *codec) emptyArray(field string) {
	start := c.r.off
	if n := c.length(field, 1, 0); n > 0 {
		c.r.failAt(start, field, fmt.Errorf("%w: %d elements, but the request selected none", ErrInvalidLength, n))
	}
}

// nullArray handles an array that must be null. In a request, null selects all elements.
func (c *codec) nullArray(field string) {
	if c.decoding {
		start := c.r.off
		if n := c.r.nullableArray(field, 1); n != null {
			c.r.failAt(start, field, fmt.Errorf("%w: %d elements instead of null", ErrInvalidLength, n))
		}
	} else if c.writing {
		c.w.nullArray()
	}
}

// isNull handles the next array if it is null, and keeps in p whether it is. If it returns false, the caller
// must go on with the array.
func (c *codec) isNull(field string, size int, p *bool) bool {
	if c.decoding {
		*p = c.r.peekArray(field, size) == null
	}
	if *p {
		c.nullArray(field)
	}
	return *p
}

// skipNull is like isNull, for an array that a decoder accepts as null but an encoder never writes as null.
func (c *codec) skipNull(field string, size int) bool { return c.isNull(field, size, new(bool)) }
