// Package hosts puts a whole cluster on trial: an origin and edges as processes, each edge on a
// host of its own, of which some are killed, cut off, slowed down and lied to while viewers watch.
// The recipes of docs/channels.md run there too, among the machines that they name, and a
// service grows from one machine to five by invitations.
//
// It promises nothing to importers: it holds tests only. Hosts are network namespaces inside one
// that the tests run in themselves, so that all of them are gone with the tests, however those
// end. Where namespaces cannot be had, a host is a loopback address, and what needs a network
// that loses or cuts fails.
package hosts
