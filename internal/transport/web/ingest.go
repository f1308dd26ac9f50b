package web

// Header fields by which weir's encoder tells an origin what an upload itself cannot.
const (
	// MediaDate is when the first frame of a segment was captured, in the form of RFC 3339. The playlist with
	// that date is uploaded only after the segment.
	MediaDate = "Media-Date"
	// MediaMarks, with a segment, has the tags of ad breaks that its playlist will have before it, separated by
	// spaces. Viewers get its parts before that playlist is uploaded.
	MediaMarks = "Media-Marks"
	// MediaSeam, with a segment, has the format of its stream, and says of a stream's first segments whether they continue
	// the channel's timeline. Package seam reads and writes it.
	MediaSeam = "Media-Seam"
	// MediaPartTarget, with a playlist, is the PART-TARGET that the encoder's chunks will fit, as 343ms. One that
	// is learned from the first input may be too short for the next.
	MediaPartTarget = "Media-Part-Target"
	// MediaBitRate, with a playlist, is the bits a second that its rendition is encoded for. A slate has a tiny
	// fraction of them, and players that join meanwhile never load the multivariant playlist again.
	MediaBitRate = "Media-Bit-Rate"
	// MediaEnd, with the value ?1 (RFC 8941: true), marks a playlist whose EXT-X-ENDLIST ends the stream for
	// viewers. The tag alone does not, because FFmpeg writes it whenever it is stopped. With a DELETE it ends
	// the channel's renditions that have published nothing since its MediaDate.
	MediaEnd = "Media-End"

	// MediaFault, with a playlist, says what is wrong with the newest media: "black", "frozen", "silent", "not live",
	// "without video", or "slate" if no input works. The origin then prefers another encoder of the channel.
	MediaFault = "Media-Fault"
)
