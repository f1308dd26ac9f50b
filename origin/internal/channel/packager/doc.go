// Package packager numbers, dates and appends the segments of a live channel, and publishes its playlists.
//
// Every segment listed can be fetched whole, a lost one is marked EXT-X-GAP, names are never reused, and media sequence
// numbers never go back. The hole between two streams of weir's encoder is filled, so that their timeline goes on.
// It takes no lock: its callers hold the channel's. It does no I/O of its own.
//
// Other packages change a [Publication] only by these verbs. Each leaves it in order: it moves the window on, publishes
// a version of the playlist, and notes what has to be recorded.
//
//   - Suppliers of media use Start, Add, EnableParts, RaiseTarget and EditRanges, and a [Writer]'s CloseSegment and End.
//     Batch makes one version of what several verbs do.
//   - Ingest publishes uploads with Append, or by parts with OpenSegment and AppendParts. It frees media with Expire.
//   - A splice begins with Cut, or with RenewEpoch where the timeline goes on, and publishes another publication's
//     segments with Copy. The loser of a split does so within InEpoch.
//   - An origin of a pair uses UseGate, Share, Apply and Lead; one of a fleet uses Inherit, InheritWindows and Succeed.
//   - The channel uses Restore, Describe, Maintain, Withdraw, Rest, Seal and Close. It passes TakeChanges to its recorder
//     before it unlocks.
//
// They read it by [Status], [RenditionStatus] and [Rule], which are copies, and by a few queries. Only a rendition's
// [Upstream] is theirs to write.
//
// When an open segment is as long as those before it and has as many parts, its last part is taken for its end, and the
// preload hint names the first part of the next segment.
package packager
