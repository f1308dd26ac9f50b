package pieces

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"weir/bench/tier"
	"weir/internal/storage/spill"
)

// perGroup is how many pieces each group of a test has.
const perGroup = 10

// addAll finishes a builder with some texts. It keeps the earlier groups that have the same ones.
func addAll(t *testing.T, b *Builder[int], texts [][]byte) (*Set[int], []*Piece) {
	t.Helper()
	var groups []*Group[int]
	for some := range slices.Chunk(texts, perGroup) {
		i := len(groups)
		groups = append(groups, &Group[int]{About: i})
		hasText := func(p *Piece, text []byte) bool { return p.key == KeyOf(text) && p.hasText() }
		if earlier := b.earlier.Groups; i < len(earlier) && slices.EqualFunc(earlier[i].Pieces, some, hasText) {
			groups[i] = earlier[i]
			b.Keep(earlier[i])
		}
	}
	for i, text := range texts {
		if g := groups[i/perGroup]; !b.kept[g] {
			p, err := b.AddText(text)
			if err != nil {
				t.Fatal(err)
			}
			g.Pieces = append(g.Pieces, p)
		}
	}
	set, err := b.Finish(groups)
	if err != nil {
		t.Fatal(err)
	}
	return set, piecesOf(set)
}

func piecesOf(s *Set[int]) (all []*Piece) {
	for _, g := range s.Groups {
		all = append(all, g.Pieces...)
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
	first, _ := addAll(t, NewBuilder[int](spill.Disk{Dir: t.TempDir()}, nil), texts[:12])
	_, all := addAll(t, NewBuilder(spill.Disk{Dir: t.TempDir()}, first), texts)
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
	first, before := addAll(t, NewBuilder[int](disk, nil), [][]byte{line("a"), line("b"), line("c")})
	texts := [][]byte{line("a"), line("d"), line("c")}
	second := NewBuilder(disk, first)
	_, after := addAll(t, second, texts)
	_, anew := addAll(t, NewBuilder[int](disk, nil), texts)
	if second.Compressed != 1000 || second.Reused != 2000 {
		t.Errorf("%d bytes were compressed and %d reused, want 1000 and 2000", second.Compressed, second.Reused)
	}
	if Digest(after) == Digest(before) || Digest(after) != Digest(anew) {
		t.Error("the digest does not follow the text")
	}
}

// A slow app gets the whole version that it began with, and a version that nobody reads does not stay on the disk.
func TestAVersionLastsAsLongAsItsReaders(t *testing.T) {
	tier.LongIfRaced(t)
	disk, noise := spill.Disk{Dir: t.TempDir()}, make([]byte, 3<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	first, all := addAll(t, NewBuilder[int](disk, nil), [][]byte{noise[:1<<20], noise[1<<20:]})
	gzipped, plain := Gzip(all), Text(all)
	files := []weak.Pointer[spill.Spool]{weak.Make(first.volumes[0].text), weak.Make(first.volumes[0].deflated)}
	next, _ := addAll(t, NewBuilder(disk, first), [][]byte{noise[:1<<20]})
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
	full, inMemory := addAll(t, NewBuilder[int](spill.Disk{Dir: t.TempDir(), KeepFree: math.MaxInt64}, nil), texts)
	if full.volumes[0].text != nil {
		t.Error("the text is kept in memory")
	}
	_, onDisk := addAll(t, NewBuilder(spill.Disk{Dir: t.TempDir()}, full), texts[:perGroup])
	for _, all := range [][]*Piece{inMemory[:perGroup], onDisk} {
		got, err := io.ReadAll(Text(all))
		if err != nil || !bytes.Equal(got, bytes.Join(texts[:perGroup], nil)) {
			t.Errorf("the %d bytes of text differ: %v", len(got), err)
		}
	}
}
