package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The config file and the API take an input with options as a mapping, alone or in a list.
func TestAnInputMayBeAMapping(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		if c, _, err := ReadChannel([]byte(text), DefaultOrigin().Channels.Defaults, nil); err != nil || !slices.Equal(c.Input, want) {
			t.Errorf("%s: %q, %v", text, c.Input, err)
		}
	}
	f("input: {url: http://h/a}", "http://h/a")
	f("input: {url: slate}", "slate")
	f("input: [{test: 320x180}]", "test:320x180")
	f("input:\n- user_agent: Mozilla/5.0 (KHTML, like Gecko)\n  url: https://h/a?b=1|2\n  headers: &h\n    Referer: http://r/?a=1&b=2\n    apikey: 7\n- {url: http://g/a, headers: *h}\n- slate",
		"https://h/a?b=1|2|User-Agent=Mozilla/5.0 (KHTML, like Gecko)&Referer=http://r/?a=1%26b=2&!apikey=7", "http://g/a|Referer=http://r/?a=1%26b=2&!apikey=7", "slate")
	f(`{"input": [{"url": "rtsps://h/1|User-Agent=P", "verify_tls": true, "rtsp_transport": "tcp"}]}`, "rtsps://h/1|User-Agent=P&verify_tls=true&rtsp_transport=tcp")
}

func TestMistakesInTheOptionsOfAnInput(t *testing.T) {
	for text, want := range map[string]string{
		"{user_agent: P}":                                  "url is missing",
		"{url: http://h/a, useragent: P}":                  "input.useragent: unknown key. Allowed here: url, user_agent",
		"{url: rtsp://h/a, transport: udp}":                "did you mean rtsp_transport?",
		"{url: http://h/a, headers: 'Cookie: hunter2'}":    "input.headers: must be a mapping",
		"{url: http://h/a, headers: {Cookie: [hunter2]}}":  "needs a single value",
		"{url: http://h/a, headers: {'Key: hunter2': a}}":  "name of a header",
		`{url: http://h/a, headers: {A: "hunter2\nB: c"}}`: "line break",
		"{url: http://h/a, url: http://h/b}":               "given twice",
		"{url: /srv/film.mp4, user_agent: P}":              "options are for inputs that are URLs",
		"{url: 'srt://h:9000', headers: {A: hunter2}}":     "srt cannot send A",
	} {
		_, _, err := ReadChannel([]byte("input: "+text), DefaultOrigin().Channels.Defaults, nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// weir check advises verify_tls until the operator has chosen, and prints no secret header.
func TestCheckAdvisesVerifyTLS(t *testing.T) {
	c, warnings, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", `
channels:
  a: {input: {url: https://h/a, headers: {Authorization: Bearer hunter2}}}
  b: {input: {url: https://h/b, verify_tls: false}}
`), "origin.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	warnings = slices.DeleteFunc(warnings, func(p Problem) bool { return !strings.Contains(p.Text, "verify_tls") })
	if len(warnings) != 1 || warnings[0].Key != "channels.a.input" {
		t.Errorf("warnings: %v", warnings)
	}
	if text := fmt.Sprint(string(c.Effective()), warnings); strings.Contains(text, "hunter2") || !strings.Contains(text, "https://h/a|Authorization=***") {
		t.Error(text)
	}
}
