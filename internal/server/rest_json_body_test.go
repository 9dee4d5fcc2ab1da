package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

func readBody(limits *limiter, text []byte) (*coordsvcv1.FindCoordinatorsRequest, error) {
	request := &coordsvcv1.FindCoordinatorsRequest{}
	fields := newRequestFields(request, nil)
	if err := readJSON(text, fields, limits); err != nil {
		return request, err
	}
	return request, fields.fill()
}

// FuzzJSONBody checks that our parser refuses invalid JSON, apart from a byte order mark before it and any white space after
// it. It must accept the other request bodies that protojson accepts, and produce the same message. The test skips
// bodies with an unknown key type.
func FuzzJSONBody(f *testing.F) {
	for _, text := range []string{
		`{"keyType":"GROUP","keys":["orders","payments"]}`, `{"keyType":"TRANSACTION","keys":["a"],"timeout":"2.5s"}`,
		" {\n\t\"key_type\" : \"SHARE\" ,\r\n \"keys\" : [ \"a\" , \"b\" ] } \n", `{"timeout":"1s","keys":["","ünï😀","` + "\u007f\u2028" + `"]}`,
		`{}`, `{"keys":[]}`, `{"keyType":1}`, `{"keyType":null,"keys":null,"timeout":null}`, `{"keys":["a\/b","\u0000","\ud83d\ude00","\ufffd","` + "\ufffd" + `"]}`,
		`{"keys":["\ud800"]}`, `{"keys":["a"],"keys":["b"]}`, `{"keys":["a",]}`, `{"keys":[null]}`, `{"keyType":1.0}`, `{"keyType":1e0}`, `{"keyType":1e}`,
		`{"timeout":"-1s"}`, `{"readOnly":true}`, `{"read_only":false}`, `{"timeout":"315576000000s"}`, `{"other":1}`, `[]`, `null`, `{`,
		"{}\v", "\v{}", "\ufeff{}", "\ufeff\ufeff{}",
	} {
		f.Add([]byte(text), "a key")
	}

	limits := newLimiter(DefaultConfig())
	f.Fuzz(func(t *testing.T, text []byte, key string) {
		for _, text := range [][]byte{text, fmt.Appendf(nil, `{"keys":[%s]}`, must(json.Marshal(key)))} {
			object := bytes.TrimRightFunc(bytes.TrimPrefix(text, []byte("\ufeff")), unicode.IsSpace)
			if !json.Valid(object) { // protojson accepts some malformed numbers, such as 1e
				_, err := readBody(limits, text)
				require.Error(t, err, "%s", text)
				continue
			}

			var want coordsvcv1.FindCoordinatorsRequest
			if protojson.Unmarshal(object, &want) != nil || coordsvcv1.KeyType_name[int32(want.GetKeyType())] == "" {
				continue
			}

			got, err := readBody(limits, text)
			require.NoError(t, err, "%s", text)
			require.True(t, proto.Equal(&want, got), "%s\nwant %v\ngot %v", text, &want, got)
		}
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func manyKeysJSON(n int) string {
	var b strings.Builder
	b.WriteString(`{"keyType":"GROUP","keys":[`)
	for i := range n {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, `"orders-consumer-%d"`, i)
	}
	b.WriteString(`]}`)
	return b.String()
}

// BenchmarkJSONBody measures parsing a body with 10,000 keys, and rejecting a body with a million keys.
func BenchmarkJSONBody(b *testing.B) {
	limits := newLimiter(DefaultConfig())
	for name, n := range map[string]int{"10000": 10_000, "1000000": 1_000_000} {
		text := []byte(manyKeysJSON(n))
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := readBody(limits, text); (err == nil) != (n <= limits.maxKeys) {
					b.Fatal(err)
				}
			}
		})
	}
}
