package progressive

import "testing"

// A viewer whose limit is exactly a rendition's rate keeps it in MPEG-TS, and gets none that is a bit a second above.
func TestNetRateUndoesGrossRate(t *testing.T) {
	for _, from := range []int64{0, 63_990, 4_999_950} {
		for net := from; net < from+100; net++ {
			if gross := GrossRate(net); NetRate(gross) != net || GrossRate(net+1) <= gross {
				t.Fatalf("%d is %d in MPEG-TS, and that %d", net, gross, NetRate(gross))
			}
		}
	}
}

// Edges refuse viewers what is internal, and have to pass these.
func TestSegmentsAreNotInternal(t *testing.T) {
	for _, path := range []string{"/vod/a/hi/weir-ts-7.ts", "/live/c/hi/weir-ts-m4s-n0p-7.ts", "/live/c/hi/weir-ts-gap-7.ts"} {
		if !IsSegment(path) || IsInternal(path) {
			t.Errorf("%s is taken for something else", path)
		}
	}
}
