package player

import (
	"strconv"
	"strings"

	"weir/internal/transport/web"
)

// prefersBrotli reports whether Accept-Encoding allows Brotli, and does not give gzip a greater weight. RFC 9110 section
// 12.5.3: "the acceptable content coding with the highest non-zero qvalue is preferred".
func prefersBrotli(h *web.Header) bool {
	weights := map[string]float64{}
	for line := range h.Values("Accept-Encoding") {
		for element := range strings.SplitSeq(strings.ToLower(line), ",") {
			coding, parameter, weighted := strings.Cut(element, ";")
			coding = strings.TrimSpace(coding)
			switch coding {
			case "br", "gzip", "*":
				weights[coding] = 1
				if weighted {
					weights[coding] = weight(parameter)
				}
			}
		}
	}
	of := func(coding string) float64 {
		if w, listed := weights[coding]; listed {
			return w
		}
		return weights["*"]
	}
	// A client that names only "*" may be older than Brotli.
	return weights["br"] > 0 && weights["br"] >= of("gzip")
}

// weight reads " q=0.5". A malformed weight is 0.
func weight(parameter string) float64 {
	text, named := strings.CutPrefix(strings.TrimSpace(parameter), "q=")
	if w, err := strconv.ParseFloat(text, 64); named && err == nil && w >= 0 && w <= 1 {
		return w
	}
	return 0
}
