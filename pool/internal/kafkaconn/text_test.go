package kafkaconn

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEscapingAnErrorMessageKeepsTheWrappedError(t *testing.T) {
	plain := errors.New("all is well with é")
	require.Same(t, plain, asPrintable(plain))
	require.ErrorIs(t, asPrintable(fmt.Errorf("\x00: %w", plain)), plain)
	require.EqualError(t, asPrintable(errors.New("a\xff\x1bb'\u202e")), `a?\x1bb'\u202e`)
}

// Metadata may list 2,000 brokers, and an error message must stay short even if all of them fail.
func TestCombinedErrorMessageListsAtMostTenCauses(t *testing.T) {
	var c Causes
	for i := range 2000 {
		c = append(c, fmt.Errorf("broker %d", i))
	}
	require.Equal(t, "broker 0; broker 1", c[:2].Error())
	require.True(t, strings.HasSuffix(c.Error(), "broker 9; and 1990 more"), c.Error())
	require.Equal(t, "broker 0", c[:1].Error())
}
