package shell_test

import _ "github.com/coordsvc/coordsvc/internal/testkit/testenv" // keeps the developer's variables and home directory out
