package mpegts

// Contents are upper bounds of what a chunk has.
type Contents struct {
	Bytes   int64 // of its frames
	Frames  int64
	Keys    int64 // key frames of video
	Streams int64
	Ticks   int64 // for which its clock runs
}

// Room returns how many bytes [Muxer.Chunk] writes at most.
func Room(c Contents) int64 {
	const (
		// perFrame is the random access indicator, the PES header, a delimiter or audio header, and stuffing.
		perFrame  = 2 + 19 + 7 + payloadSize - 1
		perStream = 5 + 6 + 6 // bytes in the programme map
	)
	packets := (c.Bytes+c.Frames*perFrame)/payloadSize + 15*c.Streams
	tables := (c.Ticks/tablesEvery + c.Keys + 15) &^ 15
	packets += tables * (2 + (17+c.Streams*perStream)/payloadSize)
	return (packets + c.Ticks/clockEvery + 1) * packetSize
}

// PauseRoom returns how many bytes [Muxer.Pause] writes at most for so many streams.
func PauseRoom(from, to, streams int64) int64 {
	if to < from || to-from > maxPause {
		return packetSize
	}
	return Room(Contents{Streams: streams, Ticks: to - from}) - 15*streams*packetSize
}

// nullPacket has the PID 0x1fff, which decoders discard (2.4.3.3).
var nullPacket = func() (p [packetSize]byte) {
	for i := copy(p[:], "\x47\x1f\xff\x10"); i < len(p); i++ {
		p[i] = 0xff
	}
	return p
}()

// Pad returns packets with null packets between them, which make up a size that is at least theirs. Those are spread
// evenly: a player that seeks gives up if it finds no clock reference near a position.
func Pad(packets []byte, size int64) []byte {
	out := make([]byte, 0, size)
	have, want := int64(len(packets))/packetSize, size/packetSize
	for i, taken := int64(0), int64(0); i < want; i++ {
		if taken < have && (taken < 2 || taken*want <= i*have) { // a stream starts with its two tables
			out = append(out, packets[taken*packetSize:][:packetSize]...)
			taken++
		} else {
			out = append(out, nullPacket[:]...)
		}
	}
	return out
}
