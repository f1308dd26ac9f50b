package manifest

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestEveryBlockIsFoundInItsPage(t *testing.T) {
	const blocks = 30 * rowBlocks // several pages
	huge := File{Path: "huge", Size: blocks * BlockBytes}
	for i := range blocks {
		huge.Sums = append(huge.Sums, 0, 0, byte(i>>8), byte(i))
	}
	files := []File{{Path: "empty"}, huge}
	for i := range 2000 {
		files = append(files, File{Path: fmt.Sprintf("v/%04d<é>.ts", i), Size: 1, Sums: []byte{0, 0, 0, 0}})
	}
	text := Encode(time.Hour, files)
	if d, got, err := Decode(text); err != nil || d != time.Hour || !reflect.DeepEqual(got, files) {
		t.Fatal(d, len(got), err)
	}
	head, err := ReadHead(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	pages := make([]Page, len(head.Pages))
	for i := range pages {
		off, n := head.Extent(i)
		if pages[i], err = head.ReadPage(i, bytes.NewReader(text[off:off+n])); err != nil || n > 2*pageBytes {
			t.Fatal(n, err)
		}
	}
	for _, f := range files {
		for block := range int64(len(f.Sums) / 4) {
			i, _ := head.PageOf(f.Path, block)
			if sum, ok := pages[i].Find(f.Path, block).Sum(block); !ok || int64(sum) != block {
				t.Fatalf("%s, block %d: %d", f.Path, block, sum)
			}
		}
	}
	if _, ok := head.PageOf("a", 0); ok || pages[0].Find("f", 0) != nil {
		t.Error("a file is found that is not there")
	}
}

func TestDamageToAnyByteIsDetected(t *testing.T) {
	f := File{Path: "a.ts"}
	f.Append([]byte("media"))
	text := Encode(time.Hour, []File{f})
	for i := range text {
		changed := bytes.Clone(text)
		changed[i] ^= 1
		for _, p := range [][]byte{changed, text[:i]} {
			if _, _, err := Decode(p); err == nil {
				t.Errorf("%s is read", p)
			}
		}
	}
}
