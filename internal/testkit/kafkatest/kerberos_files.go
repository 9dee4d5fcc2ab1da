package kafkatest

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"
)

// This file builds keytabs and ticket caches for tests without a KDC. All keys are AES-128 keys of 16 bytes.

const aes128 = 17

func u16(n int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(n)) }
func u32(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }

// sizedNames encodes a principal's realm and name components, each with a length prefix that the size function encodes.
// It also returns the number of name components.
func sizedNames(principal string, size func(int) []byte) (count int, encoded []byte) {
	name, realm, _ := strings.Cut(principal, "@")
	parts := strings.Split(name, "/")
	for _, text := range append([]string{realm}, parts...) {
		encoded = slices.Concat(encoded, size(len(text)), []byte(text))
	}
	return len(parts), encoded
}

// A KeytabEntry is one key of a principal such as coordsvc/app@EXAMPLE.TEST.
type KeytabEntry struct {
	Principal string
	Version   byte
	Key       string
}

// Keytab returns the content of a keytab.
func Keytab(entries ...KeytabEntry) []byte {
	content := []byte{5, 2}
	for _, e := range entries {
		count, names := sizedNames(e.Principal, u16)
		entry := slices.Concat(u16(count), names, u32(1), u32(1), []byte{e.Version}, u16(aes128), u16(len(e.Key)), []byte(e.Key))
		content = slices.Concat(content, u32(len(entry)), entry)
	}
	return content
}

// TicketCache returns the content of a cache with a ticket-granting ticket that no KDC has issued.
func TicketCache(principal, key string, ends time.Time) []byte {
	named := func(principal string) []byte {
		count, names := sizedNames(principal, u32)
		return slices.Concat(u32(1), u32(count), names)
	}
	der := func(tag byte, parts ...[]byte) []byte {
		content := slices.Concat(parts...)
		return append([]byte{tag, byte(len(content))}, content...)
	}
	const sequence, generalString, field = 0x30, 0x1b, 0xa0
	number := func(n byte) []byte { return der(2, []byte{n}) }
	_, realm, _ := strings.Cut(principal, "@")
	server := der(sequence, der(field, number(2)), der(field+1, der(sequence, der(generalString, []byte("krbtgt")), der(generalString, []byte(realm)))))
	sealed := der(sequence, der(field, number(aes128)), der(field+2, der(4, []byte("sealed"))))
	ticket := der(0x61, der(sequence, der(field, number(5)), der(field+1, der(generalString, []byte(realm))), der(field+2, server), der(field+3, sealed)))
	return slices.Concat([]byte{5, 4}, u16(0), named(principal),
		named(principal), named("krbtgt/"+realm+"@"+realm), u16(aes128), u32(len(key)), []byte(key),
		u32(0), u32(0), u32(int(ends.Unix())), u32(0), []byte{0}, u32(0), u32(0), u32(0), u32(len(ticket)), ticket, u32(0))
}
