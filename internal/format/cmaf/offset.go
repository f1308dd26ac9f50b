package cmaf

import "time"

// CompositionOffset returns how long after its decode time the first sample of a fragment is presented (ISO 14496-12
// 8.8.8), in a track of that timescale.
func CompositionOffset(fragment []byte, timescale uint32) (offset time.Duration) {
	found := timescale == 0
	inside(fragment, []string{"moof", "traf", "trun"}, func(body []byte) {
		f := fields{p: body}
		_, flags := f.full()
		if f.u32() == 0 || found {
			return
		}
		for _, field := range [...]uint32{0x1, 0x4, 0x100, 0x200, 0x400} {
			if flags&field != 0 {
				f.skip(4)
			}
		}
		found = true
		if flags&0x800 != 0 {
			offset = time.Duration(int32(f.u32())) * time.Second / time.Duration(timescale)
		}
	})
	return offset
}
