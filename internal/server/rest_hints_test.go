package server

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeyWithATrailingNewlineInARequestBodyGetsAHintToStripIt(t *testing.T) {
	const advice = " has a line end; coordsvc looks up the keys as they are; strip the line ends, and send each line as a separate string"
	plain := slices.Repeat([]string{"orders"}, 100)

	require.Equal(t, new(`"orders\n"`+advice), hintForBody([]string{"orders\n", "a,b\n", "payments\n"}))
	require.Equal(t, new(`"orders\r\n"`+advice), hintForBody(slices.Concat(plain[:99], []string{"orders\r\n"})))

	require.Nil(t, hintForBody([]string{"orders", "billing eu", "007", ""}))
	require.Nil(t, hintForBody(slices.Concat(plain, []string{"orders\n"})), "only the first 100 keys are checked")
}
