package cmaf

import (
	"bytes"
	"testing"
)

// Samples come from the network, and other viewers' copies may share their bytes.
func FuzzRestarter(f *testing.F) {
	sps := []byte("\x67\x42\xc0\x0c\xda\x05\x07\xe8\x40\x00\x00\x03\x00\x40\x00\x00\x0c\x83\xc5\x0a\xa8")
	pps := []byte("\x68\xce\x3c\x80")
	init, err := WriteInit([]Entry{{Name: "avc1", Timescale: 90000, SPS: [][]byte{sps}, PPS: [][]byte{pps}}})
	if err != nil {
		f.Fatal(err)
	}
	const intra = "\x00\x00\x00\x08\x41\x88\xab\xff\x00\x00\x03\x01"
	f.Add([]byte(intra), []byte("\x00\x00\x00\x05\x41\x9a\xc3\xff\x80"))
	f.Add([]byte(intra), []byte("\x00\x00\x00\x01\x01"))
	f.Add([]byte(intra), []byte(intra[:7]))
	f.Fuzz(func(t *testing.T, key, next []byte) {
		frames := []Frame{{Duration: 1, Size: uint32(len(key)), Key: true}, {Duration: 1, Size: uint32(len(next))}}
		chunk, err := WriteFragment(1, 0, frames, append(bytes.Clone(key), next...))
		if err != nil {
			t.Fatal(err)
		}
		x, err := NewRestarter(init, chunk)
		if x == nil {
			if string(key) == intra {
				t.Fatalf("an I-frame is not restarted: %v", err)
			}
			return
		}
		before := bytes.Clone(chunk)
		out, err := x.Fragments(chunk)
		if err != nil || !bytes.Equal(chunk, before) {
			t.Fatalf("the source has changed, or: %v", err)
		}
		if again, err := NewRestarter(init, out); again != nil || err != nil {
			t.Errorf("the GOP is still open, or: %v", err)
		}
	})
}

// Slice headers come from the network, and are read before anything has decoded them.
func FuzzJoinCheck(f *testing.F) {
	sps := []byte("\x67\x42\xc0\x0c\xda\x05\x07\xe8\x40\x00\x00\x03\x00\x40\x00\x00\x0c\x83\xc5\x0a\xa8")
	init, err := WriteInit([]Entry{{Name: "avc1", Timescale: 90000, SPS: [][]byte{sps}, PPS: [][]byte{[]byte("\x68\xce\x3c\x80")}}})
	if err != nil {
		f.Fatal(err)
	}
	const intra, predicted = "\x00\x00\x00\x08\x41\x88\xab\xff\x00\x00\x03\x01", "\x00\x00\x00\x05\x41\x9a\xc3\xff\x80"
	f.Add([]byte(intra), []byte(predicted))
	f.Add([]byte(predicted), []byte(intra[:7]))
	f.Fuzz(func(t *testing.T, key, next []byte) {
		j := NewJoinCheck(init)
		j.Begin(true)
		j.Add(key)
		j.Add(next)
		j.Begin(false)
		if got := j.Add(key); got != "" {
			t.Errorf("a closed GOP has an obstacle: %s", got)
		}
	})
}
