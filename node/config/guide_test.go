package config

import (
	"strings"
	"testing"
)

// The EPG has one source or a list, and no password of a URL is in an error or in the config that the API shows.
func TestSourcesOfTheEPG(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		got := ""
		if c, err := readCatalogConfig("catalog: " + text); err != nil {
			got = err.Error()
		} else {
			got = string(c.Effective())
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %s, want %q", got, want)
		}
	}
	f("{guide: /a.xml}", "guide: /a.xml\n")
	f(`{guide: [/a.xml, "https://epg.example/xmltv.php?password=hunter2"]}`, "https://epg.example/xmltv.php?***")
	f(`{guide: "ftp://me:hunter2@epg.example/a.xml"}`, "allowed are http and https URLs")
	f("{guide: [/a.xml, /a.xml]}", "each of them once")
	f("{languages: German}", `catalog.languages`)
}
