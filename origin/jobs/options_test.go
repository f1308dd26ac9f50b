package jobs

import (
	"reflect"
	"testing"

	"weir/encoder/ladder"
	"weir/encoder/transcode"
	"weir/internal/protocol/api"
)

// vod.burn_subtitles is meant for all files, so it refuses none. Defaults must equal the settings of older jobs.
func TestKeysAndFlagsBecomeSettings(t *testing.T) {
	f := func(keys api.JobDefaults, flags api.JobOptions, want transcode.Settings) {
		t.Helper()
		if got := (Settings{Defaults: keys}).of(api.JobRequest{JobOptions: flags}); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	f(api.JobDefaults{Surround: "source"}, api.JobOptions{}, transcode.Settings{})
	f(api.JobDefaults{BurnSubtitles: "de", Surround: "ac3", Loudness: -23}, api.JobOptions{FieldRate: true},
		transcode.Settings{Burn: "de", BurnIfThere: true, Surround: "ac3", Loudness: -23, FieldRate: true})
	f(api.JobDefaults{BurnSubtitles: "de", Surround: "ac3"}, api.JobOptions{BurnSubtitles: "fr", Surround: "source"}, transcode.Settings{Burn: "fr"})

	// A job turns off what the config has turned on.
	all := api.JobDefaults{BurnSubtitles: "de", AcceptDamage: true, FieldRate: true, Loudness: -23, Surround: "ac3"}
	f(all, api.JobOptions{}, transcode.Settings{Burn: "de", BurnIfThere: true, AcceptDamage: true, FieldRate: true, Loudness: -23, Surround: "ac3"})
	f(all, api.JobOptions{BurnSubtitles: api.NoSubtitles, Surround: "source", Off: []string{"accept_damage", "field_rate", "loudness"}}, transcode.Settings{})
	f(all, api.JobOptions{Off: []string{"field_rate"}}, transcode.Settings{Burn: "de", BurnIfThere: true, AcceptDamage: true, Loudness: -23, Surround: "ac3"})
}

// After an upgrade, the same request finds the job that an earlier release began or finished, and encodes nothing again.
func TestARequestFindsItsJobFromBeforeTheFloor(t *testing.T) {
	f := func(stored, requested []string, want bool) {
		t.Helper()
		was := record{Fingerprint: "a", Settings: transcode.Settings{Ladder: stored}}
		is := record{Fingerprint: "a", Settings: transcode.Settings{Ladder: requested}}
		if was.sameAs(&is) != want {
			t.Errorf("%q after %q: want %v", requested, stored, want)
		}
		is.Settings.Codec = "hevc"
		if was.sameAs(&is) {
			t.Errorf("%q after %q: another codec finds the job", requested, stored)
		}
	}
	named, err := ladder.Expand("360p")
	if err != nil {
		t.Fatal(err)
	}
	earlier := []string{"1080p", "720p", "480p", "360p"}
	f(earlier, ladder.DefaultVOD(), true)
	f([]string{"source", "360p", "240p"}, named, true)
	f(named, named, true)
	f(ladder.DefaultVOD(), earlier, false)
	f(earlier, named, false)
	f([]string{"source", "720p"}, []string{"source", "720p", "160p:60kbit/s"}, false)
}
