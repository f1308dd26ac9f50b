package subtitle

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// Read adds the cues of a WebVTT file that is being written by FFmpeg, until its end.
func (t *Track) Read(r io.Reader) error { return readCues(bufio.NewReaderSize(r, 64<<10), true, t.Add) }

// Each calls add for each cue of a WebVTT file, when the line behind the cue has come.
func Each(r io.Reader, add func(Cue)) error {
	return readCues(bufio.NewReaderSize(r, 64<<10), false, add)
}

// readCues calls add for each cue as soon as it is complete: if live, also when the writer pauses.
func readCues(lines *bufio.Reader, live bool, add func(Cue)) error {
	var c Cue
	var text []string
	inside := false
	for {
		b, err := lines.ReadSlice('\n')
		line := strings.TrimSpace(string(b))
		if next, timed := parseTimes(line); timed {
			c, text, inside = next, nil, true
		} else if inside && line != "" {
			text = append(text, strings.ReplaceAll(line, "-->", "--&gt;"))
		}
		// FFmpeg writes a cue at once, and the empty line behind it with the next one.
		if inside && len(text) > 0 && (line == "" || err != nil || live && lines.Buffered() == 0) {
			c.Text, inside = strings.Join(text, "\n"), false
			add(c)
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return err
		}
	}
}

// parseTimes reads "00:01.000 --> 00:02.500 line:0".
func parseTimes(line string) (c Cue, ok bool) {
	before, after, ok := strings.Cut(line, " --> ")
	if !ok {
		return c, false
	}
	end, settings, _ := strings.Cut(after, " ")
	if c.Start, ok = parseTime(before); !ok {
		return c, false
	}
	c.End, ok = parseTime(end)
	c.Settings = settings
	return c, ok && !strings.Contains(settings, "-->")
}

// parseTime reads a time as WebVTT has it: hours may be left out, or count from 1970.
func parseTime(s string) (time.Duration, bool) {
	var h, m, sec, ms int
	if strings.Count(s, ":") == 1 {
		s = "0:" + s
	}
	if n, err := fmt.Sscanf(s, "%d:%d:%d.%3d", &h, &m, &sec, &ms); n != 4 || err != nil || h < 0 || h > 1e6 || m < 0 || m > 59 || sec < 0 || sec > 59 || ms < 0 {
		return 0, false
	}
	return time.Duration(h)*time.Hour + time.Duration(m)*time.Minute + time.Duration(sec)*time.Second + time.Duration(ms)*time.Millisecond, true
}
