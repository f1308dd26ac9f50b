package pieces

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"weak"

	"weir/bench/tier"
	"weir/internal/storage/spill"
)

// addAll finishes a builder with some texts.
func addAll(t *testing.T, b *Builder, texts [][]byte) (all []*Piece) {
	t.Helper()
	for _, text := range texts {
		p, err := b.Add(KeyOf(text), func() ([]byte, error) { return text, nil })
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	if _, err := b.Finish(); err != nil {
		t.Fatal(err)
	}
	return all
}

// firstMember reads gzip as the apps do that stop after one member.
func firstMember(t *testing.T, from io.Reader) []byte {
	t.Helper()
	all, err := io.ReadAll(from)
	if err != nil {
		t.Fatal(err)
	}
	rest := bytes.NewReader(all)
	z, err := gzip.NewReader(rest)
	if err != nil {
		t.Fatal(err)
	}
	z.Multistream(false)
	text, err := io.ReadAll(z) // it checks the CRC and the length
	if err != nil || rest.Len() > 0 {
		t.Fatalf("%d bytes follow the first member: %v", rest.Len(), err)
	}
	return text
}

// Whichever pieces an app gets, its decoder finds their text, and a download can go on from any byte.
func TestAnyChoiceOfPiecesIsOneGzipMember(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var texts [][]byte
	for _, n := range []int{0, 1, 100, minDeflated - 1, minDeflated, 5000, 65535, 65536, 2 * 65535, 300_000} {
		var words, noise []byte
		for len(words) < n {
			words = fmt.Appendf(words, "<title>%d</title>\n", random.IntN(500))
		}
		for range n {
			noise = append(noise, byte(random.Uint32()))
		}
		texts = append(texts, words[:n], noise)
	}
	first := NewBuilder(spill.Disk{Dir: t.TempDir()}, nil)
	addAll(t, first, texts[:12])
	all := addAll(t, NewBuilder(spill.Disk{Dir: t.TempDir()}, first.set), texts)
	for round := range 20 {
		var chosen []*Piece
		var want []byte
		for i, p := range all {
			if random.IntN(19) < round { // from none to all
				chosen = append(chosen, p)
				want = append(want, texts[i]...)
			}
		}
		if got := firstMember(t, Gzip(chosen)); !bytes.Equal(got, want) {
			t.Fatalf("round %d: the gzip has %d bytes of text that differ from the %d of its pieces", round, len(got), len(want))
		}
		text := Text(chosen)
		for range 10 {
			off := random.IntN(len(want) + 1)
			got, err := io.ReadAll(io.NewSectionReader(text, int64(off), 70_000))
			if err != nil || text.Size() != int64(len(want)) || !bytes.Equal(got, want[off:min(off+70_000, len(want))]) {
				t.Fatalf("round %d: the text differs from byte %d on: %v", round, off, err)
			}
		}
	}
}

// Two nodes have the same entity tag for a text, whichever versions they had before.
func TestOnlyNewPiecesAreCompressed(t *testing.T) {
	line := func(s string) []byte { return []byte(strings.Repeat(s, 1000)) }
	disk := spill.Disk{Dir: t.TempDir()}
	first := NewBuilder(disk, nil)
	before := addAll(t, first, [][]byte{line("a"), line("b"), line("c")})
	texts := [][]byte{line("a"), line("d"), line("c")}
	second := NewBuilder(disk, first.set)
	after := addAll(t, second, texts)
	if second.Compressed != 1000 || second.Reused != 2000 {
		t.Errorf("%d bytes were compressed and %d reused, want 1000 and 2000", second.Compressed, second.Reused)
	}
	if Digest(after) == Digest(before) || Digest(after) != Digest(addAll(t, NewBuilder(disk, nil), texts)) {
		t.Error("the digest does not follow the text")
	}
}

// A slow app gets the whole version that it began with, and a version that nobody reads does not stay on the disk.
func TestAVersionLastsAsLongAsItsReaders(t *testing.T) {
	tier.LongIfRaced(t)
	disk, noise := spill.Disk{Dir: t.TempDir()}, make([]byte, 3<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	first := NewBuilder(disk, nil)
	all := addAll(t, first, [][]byte{noise[:1<<20], noise[1<<20:]})
	gzipped, plain := Gzip(all), Text(all)
	files := []weak.Pointer[spill.Spool]{weak.Make(first.volume.text), weak.Make(first.volume.deflated)}
	second := NewBuilder(disk, first.set)
	addAll(t, second, [][]byte{noise[:1<<20]})
	next := second.set
	runtime.GC()
	text, err := io.ReadAll(plain)
	if err != nil || !bytes.Equal(text, noise) || !bytes.Equal(firstMember(t, gzipped), noise) {
		t.Errorf("the earlier version is not whole: %v", err)
	}
	runtime.GC()
	if files[0].Value() != nil || files[1].Value() != nil {
		t.Error("the next version keeps the files of the earlier one")
	}
	runtime.KeepAlive(next)
}

// With a full disk an app without gzip still gets the text, and that does not fill the memory.
func TestWithoutRoomOnDiskOnlyTheBlocksAreKept(t *testing.T) {
	tier.LongIfRaced(t)
	var texts [][]byte
	for i := range 70 {
		texts = append(texts, bytes.Repeat(fmt.Appendf(nil, "%7d\n", i), 32<<10))
	}
	full := NewBuilder(spill.Disk{Dir: t.TempDir(), KeepFree: math.MaxInt64}, nil)
	inMemory := addAll(t, full, texts)
	if full.volume.text != nil {
		t.Error("the text is kept in memory")
	}
	onDisk := addAll(t, NewBuilder(spill.Disk{Dir: t.TempDir()}, full.set), texts[:3])
	for _, all := range [][]*Piece{inMemory[:3], onDisk} {
		got, err := io.ReadAll(Text(all))
		if err != nil || !bytes.Equal(got, bytes.Join(texts[:3], nil)) {
			t.Errorf("the %d bytes of text differ: %v", len(got), err)
		}
	}
}
