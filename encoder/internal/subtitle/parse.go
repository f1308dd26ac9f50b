package subtitle

import (
	"bufio"
	"bytes"
	"strconv"
	"strings"
	"time"
)

// Parse returns the cues of a WebVTT segment of HLS at the times of the media that they belong to.
func Parse(segment []byte) (cues []Cue) {
	later := mapping(segment)
	// The buffer holds the whole segment, so that no line is too long. Reading cannot fail.
	_ = readCues(bufio.NewReaderSize(bytes.NewReader(segment), len(segment)+1), false, func(c Cue) {
		c.Start += later
		c.End += later
		cues = append(cues, c)
	})
	return cues
}

// mapping reads by how much media times are ahead of those of cues: "X-TIMESTAMP-MAP=LOCAL:<cue time>,MPEGTS:<MPEG-2
// time>" (HLSbis 3.1.4). Without it they are the same.
func mapping(segment []byte) time.Duration {
	head, _, _ := bytes.Cut(segment, []byte("-->"))
	_, rest, ok := strings.Cut(string(head), "X-TIMESTAMP-MAP=")
	if !ok {
		return 0
	}
	line, _, _ := strings.Cut(rest, "\n")
	var local, media time.Duration
	for p := range strings.SplitSeq(strings.TrimSpace(line), ",") {
		name, value, _ := strings.Cut(p, ":")
		switch name {
		case "LOCAL":
			local, _ = parseTime(value)
		case "MPEGTS":
			ticks, _ := strconv.ParseUint(value, 10, 64)
			media = time.Duration(ticks%(1<<33)) * time.Second / 90000 // a packager may not wrap it
		}
	}
	return media - local
}
