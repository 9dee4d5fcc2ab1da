// Package browser tests the console in headless Chromium (make test-console). It is a module of
// its own, so that coordsvc does not depend on the browser driver.
package browser
