// Package splice copies the encoder on air into a channel that can have several.
//
// A channel with named encoders, and every channel of a pair of origins, takes no uploads itself. Its [Switcher] has a
// hidden channel for each encoder, and package failover chooses among them. A [Splice] gives the segments of the chosen
// one the channel's numbers, timelines and dates, with at most one discontinuity. Those of weir's own encoder also get
// the channel's media times, and need none if their format is the channel's. Callers hold the channel's lock.
package splice
