// Package kerberos logs in to brokers with GSSAPI, from a keytab or a ticket cache. It is the only package that
// imports gokrb5 (docs/adr/0015-kerberos.md).
//
//	client.go   runs the steps from reading the files to creating a token for one broker
//	conf.go     finds the settings that coordsvc needs in krb5.conf, which profile.go parses
//	hosts.go    lists the host names that a broker's principal may have
//	resolver.go makes and caches DNS queries
//	keytab.go   reads the keys of one principal from a keytab
//	cache.go    reads the ticket that kinit has saved
//	tickets.go  caches tickets, and fetches each ticket once for all connections
//	login.go    gets the ticket-granting ticket with a key
//	lockout.go  pauses after the KDC has refused a key
//	service.go  gets the ticket for a broker, also from another realm
//	kdc.go      sends a request to the KDCs of a realm
//	gssapi.go   creates the GSSAPI tokens for the broker
//	errors.go   turns a KDC's error codes into messages
//
// The comments use these terms:
//
//   - The KDC (key distribution center) is the Kerberos server of a realm. A realm may have a primary KDC and replicas.
//   - A login uses a key from the keytab to get a ticket-granting ticket (tgt in the code), with which coordsvc then
//     asks for the tickets for the brokers.
//   - A fetch is all the work of getting one ticket, which may take several requests to KDCs.
//
// No error from gokrb5 leaves this package, because some of those errors contain keys.
package kerberos
