package kafkawire

// A List wraps a slice, so that a struct with a List field can still be compared with ==. The comparison is by identity:
// a non-empty List equals its copies, but not another List with the same elements. The zero value is the empty list.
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
