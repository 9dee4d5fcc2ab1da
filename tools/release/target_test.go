package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlatformArgumentsSelectTheBuildTargets(t *testing.T) {
	two := []target{{"linux", "arm64"}, {"darwin", "amd64"}}
	for _, c := range []struct {
		args []string
		want []target
	}{
		{nil, targets},
		{[]string{"linux/amd64"}, []target{{"linux", "amd64"}}},
		{[]string{"linux/arm64,darwin/amd64"}, two},
		{[]string{"darwin/amd64", "linux/arm64", "darwin/amd64"}, two},
	} {
		got, err := chooseTargets(targets, c.args)
		require.NoError(t, err)
		require.Equal(t, c.want, got, c.args)
	}
}

func TestUnsupportedPlatformIsRejectedWithTheValidChoices(t *testing.T) {
	require.EqualError(t, run([]string{"all", "linux/amd64,windows/amd64"}),
		`cannot build for the platform "windows/amd64"; choose from linux/amd64, linux/arm64, darwin/amd64, darwin/arm64`)
	require.EqualError(t, run([]string{"image", "darwin/arm64"}),
		`cannot build for the platform "darwin/arm64"; choose from linux/amd64, linux/arm64`)
}
