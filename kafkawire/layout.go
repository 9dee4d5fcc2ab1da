package kafkawire

// A layout lists the fields of a struct in the order of Kafka's schema. It serves messages
// of which the package skips most fields.
type layout []field

// A field is one row of a layout.
type field struct {
	name  string // as in the schema
	kind  fieldKind
	since Version // the first version that has the field
	empty int32   // the schema's default of an int8 or int32
	of    layout  // the fields of a struct, or of each struct in an array
}

type fieldKind int8

const (
	kindInt8 fieldKind = iota // also a bool
	kindInt16
	kindInt32
	kindInt64
	kindUUID
	kindString
	kindNullableString
	kindBytes
	kindInt32s
	kindStrings
	kindStruct
	kindNullableStruct
	kindStructs
	kindNullableStructs

	// The fields that a DescribedGroup keeps. Its own methods read and write them.
	keepErrorCode
	keepID
	keepState
	keepProtocolType
	keepMembers
	keepMemberID
	keepInstanceID
	keepClientID
	keepClientHost

	// The fields that a GroupAssignment sums up. From sumMemberEpoch on, they belong to a member.
	sumAssignmentEpoch
	sumTopology
	sumMemberEpoch
	sumTopics
	sumPattern
	sumAssignment
	sumTarget
	sumTasks
	sumTargetTasks
	sumClassicSubscription
	sumClassicAssignment
)

// skip reads past a field and allocates nothing.
func (r *reader) skip(f *field) {
	switch f.kind {
	case kindInt8:
		r.int8(f.name)
	case kindInt16:
		r.int16(f.name)
	case kindInt32:
		r.int32(f.name)
	case kindInt64:
		r.int64(f.name)
	case kindUUID:
		r.uuid(f.name)
	case kindString, kindNullableString:
		r.view(f.name, r.stringLength(f.name), f.kind == kindNullableString)
	case kindBytes:
		r.view(f.name, r.bytesLength(f.name), false)
	case kindInt32s:
		r.view(f.name, 4*r.array(f.name, 4), false)
	case kindStrings:
		for range r.array(f.name, r.minString()) {
			r.view(f.name, r.stringLength(f.name), false)
		}
	case kindStruct:
		r.skipStructs(f.of, 1)
	case kindNullableStruct:
		if r.int8(f.name) >= 0 {
			r.skipStructs(f.of, 1)
		}
	case kindStructs:
		r.skipStructs(f.of, r.array(f.name, 1))
	case kindNullableStructs:
		r.skipStructs(f.of, r.nullableArray(f.name, 1))
	default: // a kept field
	}
}

func (r *reader) skipStructs(l layout, n int) {
	for ; n > 0 && r.err == nil; n-- {
		for i := range l {
			if r.version >= l[i].since {
				r.skip(&l[i])
			}
		}
		r.tags()
	}
}

// view returns the next n bytes without a copy. The caller has read n as a length.
func (r *reader) view(field string, n int, nullable bool) []byte {
	if n == null {
		if !nullable {
			r.fail(field, ErrNull)
		}
		return nil
	}
	r.off += n
	return r.src[r.off-n : r.off]
}

// empty writes a field with its default: null if it may be null, or else no content.
func (w *writer) empty(f *field, v Version) {
	switch f.kind {
	case kindInt8:
		w.int8(int8(f.empty))
	case kindInt16:
		w.int16(0)
	case kindInt32:
		w.int32(f.empty)
	case kindInt64:
		w.int64(0)
	case kindUUID:
		w.uuid([16]byte{})
	case kindString:
		w.string("")
	case kindNullableString:
		w.nullString()
	case kindBytes, kindInt32s, kindStrings, kindStructs:
		w.array(0)
	case kindNullableStructs:
		w.nullArray()
	case kindNullableStruct:
		w.int8(null)
	case kindStruct:
		w.emptyStruct(f.of, v)
	default: // a kept field
	}
}

func (w *writer) emptyStruct(l layout, v Version) {
	for i := range l {
		if v >= l[i].since {
			w.empty(&l[i], v)
		}
	}
	w.tags()
}
