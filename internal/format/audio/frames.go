package audio

import "iter"

// Frames returns the complete frames of a packed audio segment with their bytes, without its ID3 tags.
func Frames(p []byte) iter.Seq2[Frame, []byte] {
	return func(yield func(Frame, []byte) bool) {
		r := reader{at: func(off int64) []byte { return p[off:] }, size: int64(len(p))}
		var format Format
		for off := int64(0); off < r.size; {
			if next := r.tag(off, nil); next > off {
				off = next
				continue
			}
			f, ok := Read(format, p[off:])
			if !ok || f.Size == 0 {
				f, off = r.sync(off)
			}
			end := off + int64(f.Size)
			if f.Size == 0 || end > r.size {
				return
			}
			isContents := format == 0 && f.Format == MPEG && r.contents(off, f)
			if !isContents && !yield(f, p[off:end:end]) {
				return
			}
			format, off = f.Format, end
		}
	}
}
