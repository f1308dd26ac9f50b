// Package channels keeps the channels of an origin or an encoder: which exist, how they are set up, and what encodes
// them. A channel comes from the config file, the API, an imported IPTV list or a publisher.
//
// It promises that the config file wins over the API, that a definition which this release cannot use erases no
// recording, and that the channels which need no FFmpeg go on while it is missing.
package channels
