package console

import "regexp"

// addressEnd matches the port of an address, with as much of the host's last label as fits into a narrow column.
var addressEnd = regexp.MustCompile(`[^.-]{0,10}:\d+$`)

type addressParts struct{ Start, End string }

// splitAddress splits host:port for the template "address", which never breaks a line inside the second part.
func splitAddress(address string) addressParts {
	end := addressEnd.FindString(address)
	return addressParts{address[:len(address)-len(end)], end}
}
