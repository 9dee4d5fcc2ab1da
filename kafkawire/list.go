package kafkawire

// A List wraps a slice so that the message that contains it can be compared with ==, which a slice field would prevent.
// The zero value is the empty list. Two non-empty lists are equal only if one is a copy of the other, and not just
// because their elements are equal.
type List[T any] struct{ items *[]T }

// ListOf returns a list that shares the memory of items.
func ListOf[T any](items []T) List[T] {
	if len(items) == 0 {
		return List[T]{}
	}
	return List[T]{&items}
}

// Items returns the elements, or nil.
func (l List[T]) Items() []T {
	if l.items == nil {
		return nil
	}
	return *l.items
}

// keep stores items in l if c is decoding. It does nothing while encoding, because an encoder must not change its
// message.
func (l *List[T]) keep(c *codec, items []T) {
	if c.decoding {
		*l = ListOf(items)
	}
}
