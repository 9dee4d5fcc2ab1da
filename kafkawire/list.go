package kafkawire

// A List is an array in a message that programs may compare with ==, which a slice would forbid. The zero value is
// empty. Other lists are equal only if one is a copy of the other.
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

// keep stores the items that a decoder has read. An encoder must not change its message.
func (l *List[T]) keep(c *codec, items []T) {
	if c.decoding {
		*l = ListOf(items)
	}
}
