package gzipjoin

import (
	"bytes"
	"compress/gzip"
	"hash/crc32"
	"io"
	"slices"
	"testing"
)

// parts has the sizes at which a stored block or a power changes.
func parts() (all [][]byte) {
	text := bytes.Repeat([]byte("<programme/>\n"), 11_000)
	for i, n := range []int{300, 0, 1, 255, 65_535, 65_536, 140_000} {
		all = append(all, text[i:i+n])
	}
	return all
}

// An app's decoder reads all parts as one member, and accepts its checksum and its size.
func TestPartsInAnyMixAreOneMember(t *testing.T) {
	all := parts()
	for mix := range 3 { // which parts are stored
		member, sum, size := []byte(Header), uint32(0), int64(0)
		endsStored := mix == (len(all)-1)%3
		for i, text := range all {
			if i%3 == mix {
				member = AppendStored(member, text, i == len(all)-1)
			} else {
				member = append(member, Deflate(text)...)
			}
			sum = IEEE.Combine(sum, crc32.ChecksumIEEE(text), IEEE.Shift(int64(len(text))))
			size += int64(len(text))
		}
		if !endsStored {
			member = append(member, LastBlock...)
		}
		in := bytes.NewReader(AppendTrailer(member, sum, size))
		z, err := gzip.NewReader(in)
		if err != nil {
			t.Fatal(err)
		}
		z.Multistream(false)
		if got, err := io.ReadAll(z); err != nil || in.Len() > 0 || !bytes.Equal(got, slices.Concat(all...)) {
			t.Errorf("mix %d: %d of %d bytes, and %d behind the member: %v", mix, len(got), size, in.Len(), err)
		}
	}
}

func TestTheCRC32COfATextFollowsFromItsParts(t *testing.T) {
	table, sum := crc32.MakeTable(crc32.Castagnoli), uint32(0)
	for _, text := range parts() {
		sum = Castagnoli.Combine(sum, crc32.Checksum(text, table), Castagnoli.Shift(int64(len(text))))
	}
	if want := crc32.Checksum(slices.Concat(parts()...), table); sum != want {
		t.Errorf("%08x, want %08x", sum, want)
	}
}
