// Package kerberos logs in to brokers with GSSAPI, from a keytab or a ticket cache. It is the only package that
// imports gokrb5 (docs/adr/0015-kerberos.md).
//
//	client.go   the way from the files to a token for one broker
//	conf.go     what coordsvc needs of krb5.conf; profile.go reads its syntax
//	hosts.go    the names that the principal of a broker may have
//	keytab.go   the keys of one principal
//	cache.go    the ticket that kinit has saved
//	tickets.go  keeps tickets, and fetches each one once for all connections
//	login.go    gets the ticket-granting ticket with a key
//	lockout.go  pauses after the KDC has refused a key
//	service.go  gets the ticket for a broker, also from another realm
//	kdc.go      sends a request to the KDCs of a realm
//	gssapi.go   the tokens for the broker
//	errors.go   the words for what a KDC refuses
//
// No error of the library leaves this package, because some of them contain keys.
package kerberos
