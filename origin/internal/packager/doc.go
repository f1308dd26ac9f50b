// Package packager numbers, dates and appends the segments of a live channel, and publishes its playlists.
//
// Every segment listed can be fetched whole, a lost one is marked EXT-X-GAP, names are never reused, and media sequence
// numbers never go back. It does no I/O but for [Publication.Restore], and takes no lock: its callers hold the channel's.
//
// Other packages read the exported fields of a [Publication] and its renditions, and never write them. They change it
// by these verbs:
//
//   - Ingest publishes uploads with [Writer.Append], or by parts with [Writer.Begin], [Writer.AppendParts] and
//     [Writer.Complete].
//   - A splice ends a timeline with [Publication.Cut], and publishes another publication's segments with [Writer.Seek]
//     and [Writer.Copy].
//   - Both use [Writer.Close], [Writer.End] and [Writer.Commit].
//   - The follower of a pair applies the leader's updates with [Mirror.Apply].
//   - The channel passes [Publication.TakeChanges] and [Publication.Snapshot] to its recorder before it unlocks, and
//     starts again with [Publication.Restore].
//
// Subtitles from FFmpeg get the X-TIMESTAMP-MAP that it leaves out. When an open segment is as long as
// those before it and has as many parts, its last part is taken for its end, and the preload hint names
// the first part of the next segment.
package packager
