package playout

import (
	"testing"
	"time"
)

func FuzzCues(f *testing.F) {
	f.Add([]byte("WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00.000\n\nSTYLE\n::cue {}\n\n1\n00:01.000 --> 00:02.000\nHello\n"))
	f.Fuzz(func(_ *testing.T, text []byte) { cuesOf(string(text), 0, 0, time.Hour, true) })
}
