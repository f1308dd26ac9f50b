package timedtext

import (
	"testing"
	"time"
)

func FuzzReadSegment(f *testing.F) {
	f.Add("WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00.000\n\nSTYLE\n::cue {}\n\n1\n00:01.000 --> 00:02.000\nHello\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range ReadSegment(text, time.Second, time.Hour).Cues {
			if c.End <= time.Second || c.Start >= time.Hour {
				t.Errorf("%+v is not shown then", c)
			}
		}
	})
}
