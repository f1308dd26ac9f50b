package cmaf

import "time"

// Delay returns by how much the track that is delayed the most begins later than the times of
// its fragments say: an init segment may have that in an edit list (ISO 14496-12 8.6.6), which
// browsers pass over but for a first entry with media. 0: there is none, or p is no init segment.
func Delay(p []byte) time.Duration {
	var most time.Duration
	_ = each(p, func(b box) error {
		if b.name != "moov" {
			return nil
		}
		var movie uint32 // its timescale
		return each(b.body, func(b box) error {
			switch b.name {
			case "mvhd":
				movie = timescale(b.body)
			case "trak":
				most = max(most, delay(b.body, movie))
			}
			return nil
		})
	})
	return most
}

// delay is that of one track: the time without media that its edit list begins with, less what
// it leaves out of the media.
func delay(trak []byte, movie uint32) time.Duration {
	var media uint32
	var edits []byte
	_ = each(trak, func(b box) error {
		switch b.name {
		case "mdia", "edts":
			return each(b.body, func(b box) error {
				switch b.name {
				case "mdhd":
					media = timescale(b.body)
				case "elst":
					edits = b.body
				}
				return nil
			})
		}
		return nil
	})
	if movie == 0 || media == 0 {
		return 0
	}
	f := fields{p: edits}
	version, _ := f.full()
	var empty time.Duration
	for n := min(f.u32(), 8); n > 0; n-- {
		duration, from := uint64(f.u32()), int64(0)
		if version == 1 {
			duration = duration<<32 | uint64(f.u32())
			from = int64(f.u64())
		} else {
			from = int64(int32(f.u32()))
		}
		f.skip(4) // media_rate
		switch {
		case f.bad:
			return 0
		case from >= 0:
			return empty - units(uint64(from), media)
		}
		empty += units(duration, movie)
	}
	return 0
}

// timescale reads that of a movie or media header (8.2.2, 8.4.2).
func timescale(p []byte) uint32 {
	f := fields{p: p}
	if version, _ := f.full(); version == 1 {
		f.skip(16)
	} else {
		f.skip(8)
	}
	return f.u32()
}

// units turns a count of a timescale into a duration of a day at most: more means nothing here.
func units(n uint64, scale uint32) time.Duration {
	return time.Duration(min(float64(n)/float64(scale), 86400) * float64(time.Second))
}
