package bench

import (
	"bytes"
	"testing"
	"time"

	"weir/internal/format/cmaf"
)

// What is pushed by chunks is media that the origin's own reader understands, without a gap
// between chunks, and each is independent where a decoder can begin.
func TestChunksAreMediaOneBehindTheOther(t *testing.T) {
	for _, source := range []string{"hi", "lo", "big", "mute", "hevc", audioSource} {
		c, err := newChunker(source)
		if err != nil {
			t.Fatal(err)
		}
		init, err := cmaf.ParseInit(c.init)
		if err != nil || len(init.Tracks) != 1 || (init.Tracks[0].Kind == cmaf.Video) != c.video {
			t.Fatalf("%s: %v, %+v", source, err, init)
		}
		if at := c.at(2 * time.Second); c.begins(at) < 2*time.Second || c.begins(at-1) >= 2*time.Second {
			t.Errorf("%s: sample %d begins at %v", source, at, c.begins(at))
		}
		scan, first := cmaf.NewScanner(init), 0
		for i, n := range []int{9, 1, 5, 30} {
			p := c.chunk(first, n, uint32(7+i))
			var seqs []uint32
			numbers(p, func(seq uint32) { seqs = append(seqs, seq) })
			if len(seqs) != 1 || seqs[0] != uint32(7+i) {
				t.Errorf("%s: numbers %v", source, seqs)
			}
			if !bytes.Contains(p, c.samples[first%len(c.samples)].data) {
				t.Errorf("%s: chunk %d has not its first sample", source, i)
			}
			read, err := scan.Write(p)
			if err != nil || len(read) != 1 || read[0].Size != int64(len(p)) {
				t.Fatalf("%s: %v, %+v", source, err, read)
			}
			is := read[0].Tracks[0]
			if is.BaseTime != uint64(first)*uint64(c.tick) || is.Duration != uint64(n)*uint64(c.tick) || is.Samples != n ||
				read[0].Independent != (!c.video || first%len(c.samples) == 0) {
				t.Errorf("%s: chunk %d of %d samples from %d on is read as %+v", source, i, n, first, read[0])
			}
			first += n
		}
	}
}
