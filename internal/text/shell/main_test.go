package shell_test

import _ "github.com/coordsvc/coordsvc/internal/testkit/testenv" // hides the developer's environment and home directory
