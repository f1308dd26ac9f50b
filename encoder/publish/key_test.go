package publish

import (
	"errors"
	"strings"
	"testing"
)

// keys are stream keys and streamids that can be read, with their likeliest reading.
var keys = map[string]Key{
	"s3cret":                              {"", "s3cret"},
	" \ts3cret\r\n":                       {"", "s3cret"},
	"news/s3cret":                         {"news", "s3cret"},
	"news?key=s3cret":                     {"news", "s3cret"},
	"news?x=1&key=s3cret&y":               {"news", "s3cret"},
	"/news/?key=s3cret":                   {"news", "s3cret"},
	"?key=s3cret":                         {"", "s3cret"},
	"%23!::r=news,s=s3cret%0A":            {"news", "s3cret"},
	"#!::r=news,s=s3cret,m=publish":       {"news", "s3cret"},
	"#!::u=anna,s=s3cret":                 {"", "s3cret"},
	"#!::h=host,t=stream,r=a-1_b,s=A.~_-": {"a-1_b", "A.~_-"},
	"live/s3cret":                         {"live", "s3cret"},

	"#!::bmd_uuid=0e1d-f7,bmd_name=Studio A, left,r=s3cret,m=publish": {"", "s3cret"},
	"#!::r=news/s3cret,m=Publish":                                     {"news", "s3cret"},
	"#!::u=anna,r=news?key=s3cret,s=17":                               {"news", "s3cret"},
	"#!::h=tv.example,r=live/s3cret":                                  {"", "s3cret"},
	"#!::h=tv.example,s=s3cret":                                       {"", "s3cret"},
	"#!::h=live/news?secret=s3cret,m=publish":                         {"news", "s3cret"},
	"#!::h=s3cret":                          {"", "s3cret"},
	"#!::u=s3cret,h=tv.example":             {"", "s3cret"},
	"#!::r=app/_definst_/s3cret":            {"", "s3cret"},
	"#!::r=live/news,token=s3cret":          {"news", "s3cret"},
	"#!:{r=news,s=s3cret,m=publish}":        {"news", "s3cret"},
	"#!:{m=publish,vendor={a=1},r=s3cret}":  {"", "s3cret"},
	"#!:m=publish,r=news,token=s3cret":      {"news", "s3cret"},
	"news,mode:publish,token:s3cret":        {"news", "s3cret"},
	"publish:s3cret":                        {"", "s3cret"},
	"publish:news?key=s3cret":               {"news", "s3cret"},
	"publish:news:s3cret":                   {"news", "s3cret"},
	"publish:news:key=s3cret":               {"news", "s3cret"},
	"publish:news:anna:s3cret:a=1":          {"news", "s3cret"},
	"publish/live/s3cret":                   {"", "s3cret"},
	"publish/live/news/s3cret":              {"news", "s3cret"},
	"publish/live/news?key=s3cret":          {"news", "s3cret"},
	"srt://tv.example:9710/app/news/s3cret": {"news", "s3cret"},
}

// noKeys are some that cannot, with a part of the error.
var noKeys = map[string]string{
	"":                             "no secret",
	" ":                            "no secret",
	"news/":                        "no secret",
	"news?key=":                    "no secret",
	"#!::m=publish":                "no secret",
	"#!::":                         "no secret",
	"news?s3cret":                  "no secret",
	"two words":                    "other characters",
	strings.Repeat("x", 257):       "more than 256",
	"News/s3cret":                  "lower-case",
	"-news/s3cret":                 "lower-case",
	strings.Repeat("x", 65) + "/x": "64 at most",
	"#!::r=news,s=x,m=request":     "m=publish",
	"#!::r=news,s=x,m=":            "m=publish",
	"read:news":                    "m=publish",
	"play/live/x":                  "m=publish",
	"x,mode:request":               "m=publish",
}

func TestKeysThatCanBeRead(t *testing.T) {
	for s, want := range keys {
		if k, err := ParseKey(s); err != nil || k[0] != want {
			t.Errorf("%q: %+v, %v", s, k, err)
		}
	}
}

func TestKeysThatCannotBeRead(t *testing.T) {
	for s, want := range noKeys {
		k, err := ParseKey(s)
		if err == nil || !strings.Contains(err.Error(), want) || k != nil {
			t.Errorf("%q: %+v, %v", s, k, err)
			continue
		}
		if errors.Is(err, errPlay) != (want == "m=publish") {
			t.Errorf("%q: %v", s, err)
		}
	}
}

func FuzzParseKey(f *testing.F) {
	for s := range keys {
		f.Add(s)
	}
	for s := range noKeys {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		all, err := ParseKey(s)
		if err != nil {
			if all != nil {
				t.Errorf("%+v with %v", all, err)
			}
			return
		}
		for _, k := range all {
			if !secretText.MatchString(k.Secret) || k.Channel != "" && !channelName.MatchString(k.Channel) {
				t.Errorf("%+v", k)
			}
		}
		k := all[0]
		// What was read can be written in each form.
		for _, form := range []string{k.Channel + "?key=" + k.Secret, "#!::r=" + k.Channel + ",s=" + k.Secret, strings.TrimPrefix(k.Channel+"/"+k.Secret, "/")} {
			if again, err := ParseKey(form); err != nil || again[0] != k {
				t.Errorf("%q: %+v, %v; first %+v", form, again, err, k)
			}
		}
	})
}
