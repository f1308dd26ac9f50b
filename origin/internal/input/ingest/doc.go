// Package ingest turns what an encoder uploads into the segments, gaps and parts that package packager publishes.
//
// A [Receiver] admits requests and reads their bodies, outside the channel's lock. A [Channel] stores the uploads under
// that lock. For each rendition a [sequence.ReorderBuffer] decides which listed segment comes next, or a feed publishes chunks
// while they arrive; media without playlists are streams. A chunk whose time does not continue the last one starts a
// new segment. An encoder that restarts, aborts an upload or sends garbage harms only its own stream.
//
// An upload without a length is found too large only at the limit. The next one of that rendition is
// therefore refused before its body; then one is tried, two are refused, and so on for up to 30 s. A
// segment that fits, a new run of the encoder or a raised limit ends that at once. A refused upload
// frees its connection slot with the response.
package ingest
