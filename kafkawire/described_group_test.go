package kafkawire

import (
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var groupAPIs = []APIKey{APIKeyDescribeGroups, APIKeyConsumerGroupDescribe, APIKeyShareGroupDescribe, APIKeyStreamsGroupDescribe}

// describedGroups has the same fields as the response type of each API in groupAPIs, so it can be converted to any of
// them.
type describedGroups struct {
	ThrottleTime
	Groups []DescribedGroup
}

// groupsResponse converts m to a response of the given API, and clears the fields that version v doesn't have. For
// example, DescribeGroups v0 has no throttle time, so ThrottleMillis becomes 0.
func groupsResponse(key APIKey, v Version, m describedGroups) anyMessage {
	classic := key == APIKeyDescribeGroups
	if classic && v == 0 {
		m.ThrottleMillis = 0
	}

	for i, g := range m.Groups {
		// For every API except DescribeGroups, the decoder gives a group an Assignment even if its members own nothing. Add an
		// empty Assignment here, so that the response equals its decoded copy.
		if !classic && len(g.Members) > 0 {
			m.Groups[i].Assignment = &GroupAssignment{Members: make([]MemberAssignment, len(g.Members))}
		}
		if key == APIKeyStreamsGroupDescribe && v == 0 {
			m.Groups[i].Assignor = ""
		}
		if !classic {
			m.Groups[i].ProtocolType = ""
		}
		for j := range g.Members {
			if key == APIKeyShareGroupDescribe || classic && v < 4 {
				g.Members[j].InstanceID = ""
			}
		}
	}

	return map[APIKey]anyMessage{
		APIKeyDescribeGroups:        (*DescribeGroupsResponse)(&m),
		APIKeyConsumerGroupDescribe: (*ConsumerGroupDescribeResponse)(&m),
		APIKeyShareGroupDescribe:    (*ShareGroupDescribeResponse)(&m),
		APIKeyStreamsGroupDescribe:  (*StreamsGroupDescribeResponse)(&m),
	}[key]
}

// withoutAssignments clears the Assignment field of each group in m, so that messages can be compared. The decoder derives
// that field from the data of the group's members, so it may differ after a round trip through encoding and decoding.
func withoutAssignments(m anyMessage) anyMessage {
	if value := reflect.ValueOf(m).Elem(); value.CanConvert(reflect.TypeFor[describedGroups]()) {
		groups := value.FieldByName("Groups").Interface().([]DescribedGroup)
		for i := range groups {
			groups[i].Assignment = nil
		}
	}
	return m
}

func sampleGroups(key APIKey, v Version) anyMessage {
	return groupsResponse(key, v, describedGroups{ThrottleTime{25}, []DescribedGroup{
		{ID: "orders", State: "Stable", ProtocolType: "consumer", Members: []GroupMember{{"m-1", "pod-0", "app", "/10.0.0.7"}, {}}},
		{ErrorCode: ErrGroupIDNotFound, ID: "gruppe-ä"},
	}})
}

func (g generator) groupsResponse(key APIKey, v Version) anyMessage {
	member := func() GroupMember { return GroupMember{g.string(), g.string(), g.string(), g.string()} }
	return groupsResponse(key, v, describedGroups{ThrottleTime{g.int32()}, few(g, func() DescribedGroup {
		return DescribedGroup{ErrorCode(g.int16()), g.string(), g.string(), g.string(), few(g, member), nil, g.string()}
	})})
}

// groupsResponseToKmsg converts m, a response that describes groups, to the matching type of the kmsg library. kmsg's
// groups and members have more fields than ours. The callback initStruct supplies the values for those extra fields.
func groupsResponseToKmsg(m anyMessage, initStruct func(reflect.Value)) kmsgMessage {
	ours := reflect.ValueOf(m).Elem().Convert(reflect.TypeFor[describedGroups]()).Interface().(describedGroups)
	k := kmsg.ResponseForKey(int16(m.APIKey()))
	k.(kmsg.SetThrottleResponse).SetThrottle(ours.ThrottleMillis)

	// Use reflection, because kmsg has a separate type for each API. set initializes a kmsg struct with initStruct, and then
	// overwrites the given fields with values taken from m. It skips fields that the struct doesn't have.
	set := func(s reflect.Value, fields map[string]any) {
		initStruct(s)
		for name, value := range fields {
			if f := s.FieldByName(name); f.IsValid() {
				f.Set(reflect.ValueOf(value))
			}
		}
	}

	groups := resize(reflect.ValueOf(k).Elem().FieldByName("Groups"), len(ours.Groups))
	for i, g := range ours.Groups {
		var assignor any = g.Assignor
		if m.APIKey() == APIKeyStreamsGroupDescribe {
			assignor = nilIfEmpty(g.Assignor)
		}
		set(groups.Index(i), map[string]any{
			"ErrorCode": int16(g.ErrorCode), "Group": g.ID, "GroupID": g.ID, "State": g.State, "GroupState": g.State, "ProtocolType": g.ProtocolType,
			"Protocol": g.Assignor, "Assignor": assignor, "AssignorName": assignor,
		})
		members := resize(groups.Index(i).FieldByName("Members"), len(g.Members))
		for j, m := range g.Members {
			set(members.Index(j), map[string]any{"MemberID": m.MemberID, "InstanceID": nilIfEmpty(m.InstanceID), "ClientID": m.ClientID, "ClientHost": m.ClientHost})
		}
	}
	return k
}

func resize(slice reflect.Value, n int) reflect.Value {
	slice.Set(reflect.MakeSlice(slice.Type(), n, n))
	return slice
}

func setDefaults(s reflect.Value) { s.Addr().Interface().(interface{ Default() }).Default() }

// fill sets all fields of a kmsg value to random values, recursively. It leaves some pointers and slices nil.
func (g generator) fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[kmsg.Tags]():
		if g.bool() {
			v.Addr().Interface().(*kmsg.Tags).Set(99, []byte("tag"))
		}
	case v.CanInt():
		v.SetInt(g.int64())
	case v.CanUint():
		v.SetUint(g.Uint64())
	case kind == reflect.Bool:
		v.SetBool(g.bool())
	case kind == reflect.String:
		v.SetString("skipped"[g.IntN(8):])
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			g.fill(field)
		}
	case kind == reflect.Array:
		for i := range v.Len() {
			g.fill(v.Index(i))
		}
	case g.IntN(4) == 0: // leave one in four pointers and slices nil
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem())
	default:
		for i := range resize(v, g.IntN(3)).Len() {
			g.fill(v.Index(i))
		}
	}
}

// The decoders must skip the fields of a described group that coordsvc doesn't use. Random values in those fields must not
// change the result. TestAgainstKmsg covers only empty values there.
func TestDecodeSkipsUnusedFieldsOfDescribedGroups(t *testing.T) {
	for _, key := range groupAPIs {
		m := messageNamed(t, messageName(key, "Response"))
		for v := range Supported(key).Max + 1 {
			g := generator{rand.New(rand.NewPCG(uint64(key), uint64(v)))}
			for i := range 50 {
				want := sampleGroups(key, v)
				theirs := groupsResponseToKmsg(want, g.fill)
				theirs.SetVersion(int16(v))
				body := theirs.AppendTo(nil)

				got := m.new()
				require.NoError(t, got.Decode(body, v))
				require.Equal(t, withoutAssignments(want), withoutAssignments(got), "%s v%d", key, v)

				for n := 0; i < 3 && n < len(body); n++ {
					require.ErrorIs(t, got.Decode(body[:n:n], v), ErrTruncated, "%s v%d, first %d bytes", key, v, n)
				}
			}
		}
	}
}

// Decoding a DescribeGroups response with 1,000 members must not copy the members' large metadata and assignment bytes.
func TestDecodingALargeGroupAllocatesLittle(t *testing.T) {
	large := make([]byte, 4096)
	member := kmsg.DescribeGroupsResponseGroupMember{MemberID: "m-1", ClientID: "app", ProtocolMetadata: large, MemberAssignment: large}
	theirs := kmsg.DescribeGroupsResponse{Version: 6, Groups: []kmsg.DescribeGroupsResponseGroup{
		{Group: "orders", Members: slices.Repeat([]kmsg.DescribeGroupsResponseGroupMember{member}, 1000)},
	}}
	body := theirs.AppendTo(nil)

	var got DescribeGroupsResponse
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := got.Decode(body, 6)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Equal(t, slices.Repeat([]GroupMember{{MemberID: "m-1", ClientID: "app"}}, 1000), got.Groups[0].Members)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(len(body)/20))
	require.Less(t, testing.AllocsPerRun(5, func() { _ = got.Decode(body, 6) }), 20.0)
}
