package language

import "testing"

func TestTracksAreNamedByLanguageAndRole(t *testing.T) {
	for _, c := range []struct {
		Label
		isAudio bool
		want    string
	}{
		{Label{Language: "eng", Title: "Stereo"}, true, "English"},
		{Label{Language: "ger", Title: "German DTS-HD MA 5.1 @ 1509 kbps"}, true, "Deutsch"},
		{Label{Language: "nob"}, true, "Norsk bokmål"},
		{Label{Title: "French AC3"}, true, "Français"},
		{Label{Title: "Stadium"}, true, "Stadium"},
		{Label{}, true, "Track"},
		{Label{Language: "eng", Title: "Commentary by the director"}, true, "English - Commentary by the director"},
		{Label{Language: "eng", Title: "Commentary"}, true, "English (commentary)"},
		{Label{Language: "eng", Title: "English Audio Description"}, true, "English (AD)"},
		{Label{Language: "deu", Title: "Hörfilm"}, true, "Deutsch (AD)"},
		{Label{Language: "spa", Title: "Español (Latinoamérica)"}, true, "Español (Latinoamérica)"},
		{Label{Language: "eng", Title: "SDH"}, false, "English (SDH)"},
		{Label{Language: "fre", Title: "Forcés"}, false, "Français (forced)"},
		{Label{Language: "eng", Title: "Non-forced"}, false, "English"},
		{Label{Language: "eng", Title: `"Signs"`, Forced: true}, false, "English - 'Signs' (forced)"},
	} {
		if got := c.Completed(c.isAudio).Name("Track"); got != c.want {
			t.Errorf("%+v is named %q, want %q", c.Label, got, c.want)
		}
	}
}

func TestTheNameOfASubtitleFileStatesLanguageAndRole(t *testing.T) {
	for text, want := range map[string]Label{
		"":               {},
		"ger":            {Language: "de"},
		"de.forced":      {Language: "de", Forced: true},
		"default.pt_br":  {Language: "pt-BR", Default: true},
		"zh-hant":        {Language: "zh-Hant"},
		"chs":            {Language: "zh-Hans"},
		"2_English":      {Language: "en"},
		"English (SDH)":  {Language: "en", Impaired: true},
		"Русский":        {Language: "ru"},
		"hi":             {Language: "hi"},
		"en.hi":          {Language: "en", Impaired: true},
		"en-cc":          {Language: "en", Impaired: true},
		"eng-forced":     {Language: "en", Forced: true},
		"Signs.ja":       {Language: "ja", Title: "Signs"},
		"made by no one": {Title: "made by no one"},
	} {
		if got := ParseLabel(text); got != want {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
}
