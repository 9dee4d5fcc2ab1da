package clientfile

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJAASFileExpandsTheUserHomeProperty(t *testing.T) {
	t.Setenv("HOME", "/home/alice")
	file, mistakes := ReadJAAS([]byte(`KafkaClient { ` + sunModule + ` required useKeyTab=true keyTab="${user.home}${/}a.keytab" principal=alice; };`))
	require.Empty(t, mistakes)
	require.Empty(t, file.Warnings)
	require.Contains(t, fmt.Sprint(file), "/home/alice/a.keytab")
}
