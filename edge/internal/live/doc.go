// Package live keeps live playlists fresh, never serves an older version after a newer one, and
// prefetches new segments.
//
// It reads every playlist that an edge fetches, from any origin. From them it knows how long
// responses may be cached, prefetches the next segments before viewers request them, holds requests
// for segments that are about to be published, and answers 404 at once for segments that cannot
// exist.
//
// A rendition is watched if a viewer has asked for its playlist within about a target duration, and for one
// of its last segments.
//
// # Blocking requests
//
// The stage follows each watched rendition with one blocking request (docs/internals/decisions/caching.md).
//
//   - If the edge has the requested version or a newer one, it answers at once with its newest. After 1.5
//     target durations without news it asks upstream again. With query: all it always asks.
//   - If the playlist's owner dies or the connection to the origin breaks, viewers keep waiting while the
//     edge asks again, provided that half of fetch.block_timeout is left. The origin sees two requests at
//     most.
//   - If the origin refuses to hold the request (503 at once), the edge asks once more. It passes on a 400,
//     a 404, and a 503 that ends a wait. If a viewer asks for the version after one that the edge has
//     served, a 400 becomes a 503, because players give up after a 400.
//
// # Segments that are due, and those that cannot be
//
// A segment is due if:
//
//   - it is one of the next two, by the numbers in the names;
//   - EXT-X-PRELOAD-HINT announces it, and the origin does not hold requests itself; or
//   - it was listed less than a target duration ago, since an origin may be several servers.
//
// Once a rendition's names have followed their numbers for three playlists, the edge answers 404 by itself
// for a segment whose number is more than eight beyond what the elapsed time allows. Once the origin has
// reported three old segments as gone, the edge refuses all older ones for 30 s. It never refuses a listed
// segment or another edge. One such request a second still goes through, and if that segment exists, the
// refusals stop.
//
// # Never backwards
//
// The stage remembers how far each rendition has got, over all directives and codings.
//
//   - If an origin lags, the edge asks the other origins. It serves its newest copy for three target
//     durations, then 503 with Retry-After. Requests for delta updates get the 503 at once if the edge has
//     no full copy as new.
//   - If a newer version overtakes a response, the edge fetches again, for up to 2 s, for the viewers who
//     asked later.
//   - If an origin restarts its numbering, the edge accepts that after one target duration, and stops
//     serving cached objects with old numbers, since their names may be reused. A weir origin names its run
//     of numbers in Weir-Publishing, so that edges can tell a restart from a lag.
//   - If one rendition reports that another is further (EXT-X-RENDITION-REPORT from a weir origin), viewers
//     of the other wait up to a second for that version.
//   - In a cluster, edges tell each other how far each playlist has got, at no extra requests. An edge that
//     is behind fetches the newer version from an origin or from the other edge, or answers 503. It
//     believes an unconfirmed claim for three target durations only, so a faulty edge cannot take a channel
//     down.
//
// # Long playlists
//
// Above 2 MiB the edge reads only the beginning and the last 512 KiB, and stops reading start-over
// playlists (/@START/). It remembers the last 2,000 segments of a growing list, within playlists.memory.
//
// # Lifetimes and prefetching
//
// A playlist that comes from another cache and is already older than its lifetime here is still shared for
// a second. Once a segment has left all playlists, the edge keeps it for its own duration plus that of the
// longest playlist (HLSbis 6.2.2), and then evicts it. After ten target durations without a request, and at
// least 30 s, the edge forgets a playlist and accepts whatever comes next.
//
// The edge holds a new playlist back for its segments. It waits for an eighth of a target duration at most,
// and never more than 2 s; with low-latency viewers, for a quarter of the part target. In a fleet it drops a
// version whose media have died with the origin, and answers with the last version while a fetch is late.
//
//   - The edge runs at most 64 prefetches, which may fill a quarter of cache.memory.
//   - It pauses under overload, and while more than 4 % of the media it fetched went unused for four target
//     durations.
//   - It never fetches from another host, nor data: and skd: URIs, nor URIs with variables.
package live
