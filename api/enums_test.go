package api

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// `buf breaking` allows adding a value to an enum, but a client that was generated from OpenAPI fails to read a response
// with an unknown value. So an enum in a response must keep exactly the values that were released.
func TestEnumsInResponsesKeepExactlyTheirReleasedValues(t *testing.T) {
	content, err := os.ReadFile("released.binpb")
	require.NoError(t, err)
	var set descriptorpb.FileDescriptorSet
	require.NoError(t, proto.Unmarshal(content, &set))
	files, err := protodesc.NewFiles(&set)
	require.NoError(t, err)
	current := coordsvcv1.File_coordsvc_v1_coordinators_proto
	released, err := files.FindFileByPath(current.Path())
	require.NoError(t, err)

	frozen := enumsOfResponses(released)
	require.Contains(t, frozen, protoreflect.FullName("coordsvc.v1.Fate"))
	enums := enumsOfResponses(current)
	for name, values := range frozen {
		require.ElementsMatch(t, values, enums[name], "%s is frozen, so use a new field instead of a new value", name)
	}
}

// enumsOfResponses returns the values of each enum that a response can contain.
func enumsOfResponses(file protoreflect.FileDescriptor) map[protoreflect.FullName][]protoreflect.Name {
	var messages []protoreflect.MessageDescriptor
	methods := file.Services().ByName("CoordinatorService").Methods()
	for n := range methods.Len() {
		messages = append(messages, methods.Get(n).Output())
	}
	enums := map[protoreflect.FullName][]protoreflect.Name{}
	seen := map[protoreflect.FullName]bool{}
	for n := 0; n < len(messages); n++ { // the loop appends nested messages as it finds them
		fields := messages[n].Fields()
		for f := range fields.Len() {
			if enum := fields.Get(f).Enum(); enum != nil {
				enums[enum.FullName()] = valuesOf(enum)
			}
			if inner := fields.Get(f).Message(); inner != nil && !seen[inner.FullName()] {
				seen[inner.FullName()] = true
				messages = append(messages, inner)
			}
		}
	}
	return enums
}

func valuesOf(enum protoreflect.EnumDescriptor) (names []protoreflect.Name) {
	for n := range enum.Values().Len() {
		names = append(names, enum.Values().Get(n).Name())
	}
	return names
}
