package jobs

import (
	"strings"

	"weir/encoder/ladder"
	"weir/encoder/transcode"
	"weir/internal/protocol/api"
)

// of returns how the file of a request is encoded.
func (s Settings) of(req api.JobRequest) transcode.Settings {
	t, o := s.Film, req.Or(s.Defaults)
	t.AcceptDamage = o.AcceptDamage
	t.FieldRate = o.FieldRate
	t.Loudness = float64(o.Loudness)
	// Defaults stay zero, so that the same request finds a job that an earlier release began.
	if o.BurnSubtitles != "" && o.BurnSubtitles != api.NoSubtitles {
		t.Burn = o.BurnSubtitles
		t.BurnIfThere = req.BurnSubtitles == ""
	}
	if o.Surround != "source" {
		t.Surround = o.Surround
	}
	if req.Ladder != "" {
		t.Ladder = strings.Split(strings.Trim(req.Ladder, "[] "), ",")
		t.Exact = strings.HasPrefix(req.Ladder, "[") // as in the config file, where [720p] is that alone
		for i, word := range t.Ladder {
			t.Ladder[i] = ladder.Stored(strings.TrimSpace(word))
		}
	}
	return t
}
