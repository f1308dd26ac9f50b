package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// An operator deletes a key of which weir check says that it does nothing, so that has to be true.
func TestOnlyKeysWithoutEffectAreWarnedOf(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		_, warnings, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", text), "origin.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, w := range warnings {
			if strings.Contains(w.String(), "does nothing") {
				got = append(got, strings.TrimPrefix(w.Key, "channels."))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: warnings for %v, want %v", text, got, want)
		}
	}
	const event = "channels: {a: {ladder: 720p, start: 2030-01-01 20:00, end: 2030-01-01 22:00, on_air: false, stall: 5s, standby: false, return_after: 5s}}\n"
	f(event, "a.on_air", "a.return_after", "a.stall", "a.standby")
	f(event+"ingest: {rtmp: '127.0.0.1:1935'}", "a.return_after", "a.standby")
	f(event+"ingest: {srt: {listen: '127.0.0.1:9000'}}", "a.return_after", "a.standby")

	const encoded = "channels: {a: {input: test, ladder: 720p, "
	f(encoded+"codec: av1, preset: slow, tune: grain}}", "a.preset", "a.tune")
	f(encoded + "codec: av1, preset: veryfast, tune: none}}")
	f(encoded + "codec: av1, tune: zerolatency}}") // it shortens decoding and chunks
	f(encoded+"codec: hevc, preset: slow, tune: film}}", "a.tune")
	f(encoded + "codec: hevc, tune: grain}}")
	f(encoded + "preset: slow, tune: film}}")
	f("channels: {defaults: {ladder: 720p, codec: av1, preset: slow}, a: {input: test}}", "defaults.preset")
	f("channels: {defaults: {ladder: 720p, preset: slow}, a: {input: test, codec: av1}}", "a.preset")
}

// A wrong row of audio names its field, and a language is taken as people write it.
func TestAudioTracksAreChecked(t *testing.T) {
	read := func(audio string) (Channel, error) {
		c, _, err := ReadChannel([]byte("{input: test, audio: "+audio+"}"), Channel{Encoding: defaultEncoding()}, nil)
		return c, err
	}
	for audio, want := range map[string]string{
		"[{side: left}]":                               "needs track",
		"[{track: 0}]":                                 "audio[0].track",
		"[{track: 1, side: middle}]":                   "audio[0].side",
		"[{track: 1, language: English}]":              "two or three letters",
		`[{track: 1, name: 'a "b"'}]`:                  "no double quotes",
		"[{track: 1, name: A}, {track: 2, name: A}]":   "audio[1].name",
		"[" + strings.Repeat("{track: 1}, ", 17) + "]": "up to 16",
	} {
		if _, err := read(audio); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", audio, err, want)
		}
	}
	c, _ := read("[{track: 2, language: DE}]")
	if want := []AudioTrack{{Track: 2, Language: "deu"}}; !slices.Equal(c.Audio, want) {
		t.Errorf("got %+v, want %+v", c.Audio, want)
	}
}
