package mpegts

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// Catch-up would break off at a chunk that is larger than its room, and lose frames to padding that drops a packet.
func TestAChunkFitsItsRoomAndSurvivesPadding(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		streams := []Stream{{PID: FirstPID, Coding: HEVC}}
		for i := range r.IntN(20) {
			streams = append(streams, Stream{PID: FirstPID + 1 + uint16(i), Coding: EAC3, Language: "deu"})
		}
		c := Contents{Streams: int64(len(streams)), Ticks: 1 + r.Int64N(600_000), Frames: r.Int64N(200)}
		from, size := r.Int64N(1<<33), 1+r.IntN(400)
		var frames []Frame
		for i := range c.Frames {
			at := from + i*c.Ticks/c.Frames
			f := Frame{Stream: r.IntN(len(streams)), DTS: at, PTS: at + 3600, Key: r.IntN(4) == 0, Data: make([]byte, size)}
			if f.Key && f.Stream == 0 {
				c.Keys++
			}
			frames, c.Bytes = append(frames, f), c.Bytes+int64(size)
		}
		packets, _ := NewMuxer(streams).Chunk(frames, from, from+c.Ticks)
		if int64(len(packets)) > Room(c) {
			t.Fatalf("%+v has %d bytes, and room for %d", c, len(packets), Room(c))
		}
		padded := Pad(packets, Room(c))
		kept := slices.DeleteFunc(slices.Collect(slices.Chunk(padded, packetSize)), func(p []byte) bool { return bytes.Equal(p, nullPacket[:]) })
		if int64(len(padded)) != Room(c) || !bytes.Equal(slices.Concat(kept...), packets) {
			t.Fatalf("%+v: %d packets of %d are left in %d bytes", c, len(kept), len(packets)/packetSize, len(padded))
		}
		to := from + r.Int64N(4_000_000) - 500_000
		if n := len(NewMuxer(streams).Pause(from, to)); int64(n) > PauseRoom(from, to, c.Streams) {
			t.Fatalf("a pause of %d has %d bytes, and room for %d", to-from, n, PauseRoom(from, to, c.Streams))
		}
	}
}
