// Package sequence turns the playlists and uploads of an encoder into one ordered list of segments and
// gaps.
//
// Playlists and uploads arrive over separate connections, in any order, in part or not at all; and an
// encoder that restarts reuses its file names and media sequence numbers. A [ReorderBuffer] works out the true
// sequence of segments. It does no I/O, holds no lock and starts no timer: its caller reports each
// playlist and upload, and gets back what to publish.
//
// A run is the lifetime of one encoder process; the current run is the one that is published. An entry of
// a playlist belongs to the upload that has its path and began in the same run: each upload has a
// generation, counted as uploads begin, and ReorderBuffer.floor is the last generation of earlier runs.
//
// # What FFmpeg sends
//
// As seen of FFmpeg 5.1.9 with -f hls -method PUT:
//
//   - Bodies are chunked, without Content-Length or Content-Type. A segment comes in one burst at its cut.
//     The connection for init.mp4 opens at the start and is silent for a segment.
//   - Without -http_persistent each file has a connection of its own, and FFmpeg reads no answer. Of 60
//     playlists, 27 were complete before their segment, and two arrived after a newer one. With it, each
//     variant has one pipelined connection, and a failed upload is repeated as a POST without -headers.
//   - The multivariant playlist comes once, before some of its variants exist. Without -b:v it is empty.
//   - With delete_segments, the DELETE comes before the playlist that drops the segment.
//   - A restart begins at number 0 with the old names and no discontinuity; append_list GETs the old
//     playlist first. Every normal end, SIGTERM too, writes EXT-X-ENDLIST.
//   - Subtitles come as one .vtt for each segment, before the media, and their playlist comes by POST.
//     They have no X-TIMESTAMP-MAP, though MPEG-TS runs ahead of the cues by twice -muxdelay (1.4 s).
//   - A segment of fragmented MP4 has one moof, however many key frames are in it.
//
// # What is published
//
//   - Playlists list what is stored. The encoder's playlist supplies only durations, order and boundaries.
//     Since it often arrives first, the origin waits for a listed segment, and publishes EXT-X-GAP only if
//     it never comes.
//   - Names and numbers belong to the origin. A name consists of epoch, rendition and number and is never
//     reused, so media are immutable. Numbers survive restarts of encoder and origin.
//   - Only the operator ends a channel, because FFmpeg writes ENDLIST whenever it stops. The ways are "weir
//     channel end", end_with_encoder, and an event's end, which weir's encoder marks by Media-End on an
//     upload or a DELETE. Any other DELETE only hides a file from the encoder. An ended channel stays
//     closed even when only its name is left: FFmpeg does not notice refusals and would bring it back.
//   - TARGETDURATION never falls, and rises only for a segment that package remux cannot split at key
//     frames (docs/internals/decisions/live-channels.md). Much shorter segments are merged.
//   - Tracks are taken from all segments of a run, since only the first may have parameter sets and audio
//     may start late.
package sequence
