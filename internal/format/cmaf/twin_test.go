package cmaf

import (
	"bytes"
	"slices"
	"testing"
)

// twinned returns a chunk that begins at a time, and what each of its variants has to be.
func twinned(t testing.TB, at uint64, pattern uint8) (stored, first, second []byte) {
	t.Helper()
	write := func(at uint64, delay int32, media string) []byte {
		frames := []Frame{{Duration: 10, Size: 1, Key: true}, {Duration: 10, Size: uint32(len(media) - 1), Delay: delay}}
		p, err := WriteFragment(1, at, frames, []byte(media))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	laidOut := func(p []byte) []byte {
		moof, samples, err := decodeFragment(p)
		if err == nil {
			p, err = encodeFragment(moof, samples)
		}
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	stored, err := WithTwin(write(7, 0, "aaa"), write(9, 10, "bbbbb"), pattern)
	if err == nil {
		err = Shift(stored, int64(at)-7)
	}
	if err != nil {
		t.Fatal(err)
	}
	return stored, laidOut(write(at, 0, "aaa")), laidOut(write(at, 10, "bbbbb"))
}

func TestEachVariantIsItsFragmentsAtTheStoredTimes(t *testing.T) {
	stored1, a1, b1 := twinned(t, 1<<40, 200)
	stored2, a2, b2 := twinned(t, 1<<40+20, 201)
	event := WriteInBand("other", []byte("text"))
	stored := slices.Concat(event, stored1, a1, event, stored2)
	for second, want := range map[bool][]byte{false: slices.Concat(event, a1, a1, event, a2), true: slices.Concat(event, b1, a1, event, b2)} {
		got, pattern, err := Variant(stored, second)
		if err != nil || pattern != 200 || !bytes.Equal(got, want) {
			t.Errorf("second %v: pattern %d, %v\n%q, want\n%q", second, pattern, err, got, want)
		}
	}
	if got, pattern, err := Variant(a1, true); err != nil || pattern != -1 || !bytes.Equal(got, a1) {
		t.Errorf("without a twin: pattern %d, %v, %q", pattern, err, got)
	}
	if got, _, err := Variant(stored[:len(event)+40], false); err == nil {
		t.Errorf("a twin that is cut is %q", got)
	}
	short, _, _, _ := Divide(b1, 10)
	if _, err := WithTwin(a1, short, 0); err == nil {
		t.Error("a shorter twin is accepted")
	}
}

func TestTwinsMakeAnotherInitOfTheSameFormat(t *testing.T) {
	plain, err := WriteInit([]Entry{{Name: "mp4v", Timescale: 90000, Parameters: Parameters{Width: 32, Height: 18}, Object: 0x61}})
	if err != nil {
		t.Fatal(err)
	}
	marked, err := WithTwins(plain)
	if err != nil {
		t.Fatal(err)
	}
	before, _ := ParseInit(plain)
	singles, _ := Split(marked, 0)
	hidden := slices.Clone(marked)
	HideTwins(hidden)
	for name, p := range map[string][]byte{"marked": marked, "neutral": Neutral(marked), "split": singles[0].Init, "hidden": hidden} {
		init, err := ParseInit(p)
		if err != nil || init.Tracks[0].Twinned != (name != "hidden") || init.Format() != before.Format() {
			t.Errorf("%s: %+v, %v", name, init, err)
		}
	}
}

func FuzzVariant(f *testing.F) {
	stored, first, _ := twinned(f, 5, 1)
	f.Add(stored)
	f.Add(slices.Concat(first, stored[:len(stored)-len(first)]))
	f.Add(slices.Concat(WriteInBand(twinScheme, []byte{1}), first))
	f.Fuzz(func(t *testing.T, p []byte) {
		for _, second := range []bool{false, true} {
			if out, _, _ := Variant(p, second); len(out) > len(p) {
				t.Errorf("%d bytes of %d", len(out), len(p))
			}
		}
		_, _ = WithTwins(p)
		HideTwins(slices.Clone(p))
	})
}
