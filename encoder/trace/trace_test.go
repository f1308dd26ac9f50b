package trace

import (
	"iter"
	"strconv"

	"weir/internal/protocol/watermark"
)

var (
	key    = watermark.KeyFromSeed(append([]byte{1, 2, 3}, make([]byte, 29)...))
	pirate = subscriber(777)
)

func subscriber(n int) watermark.Viewer {
	return watermark.Viewer{Kind: watermark.Subscriber, Name: strconv.Itoa(n)}
}

func subscribers(count int) iter.Seq[watermark.Viewer] {
	return func(yield func(watermark.Viewer) bool) {
		for n := range count {
			if !yield(subscriber(n)) {
				return
			}
		}
	}
}

func codeOf(v watermark.Viewer) watermark.Code { return key.Codes.Code(v) }

func read(frames []byte) Evidence {
	d := NewDetector(key.Pictures)
	d.Write(frames)
	return d.Evidence()
}
