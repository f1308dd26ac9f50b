package rights

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestParseCountries(t *testing.T) {
	if got, err := ParseCountries([]string{"de", " AT", "DE", "xk"}); err != nil || fmt.Sprint(got) != "[AT DE XK]" {
		t.Error(got, err)
	}
	for _, wrong := range []string{"UK", "EU", "", "D", "DEU", "DE DJ", "Germany"} {
		if got, err := ParseCountries([]string{"FR", wrong}); err == nil {
			t.Errorf("%q is read as %v", wrong, got)
		}
	}
}

// A title that may be watched nowhere must not arrive at an edge as one that may be watched everywhere.
func TestTheStrictestRulesSurviveJSON(t *testing.T) {
	merged := Strictest(
		Rules{"/live/a": {Countries{"AT", "DE"}, true}, "/live/b": {Countries: Countries{"FR"}}, "/vod/c": {Free: true}, "/vod/d": {Free: true}},
		Rules{"/live/a": {Countries{"DE", "FR"}, true}, "/live/b": {Countries: Countries{"DE"}}, "/vod/c": {Free: true}, "/vod/e": {Countries{"DE"}, true}})
	want := Rules{"/live/a": {Countries{"DE"}, true}, "/live/b": {Countries: Countries{}}, "/vod/c": {Free: true}, "/vod/e": {Countries: Countries{"DE"}}}
	text, err := json.Marshal(merged)
	var read Rules
	if err != nil || json.Unmarshal(text, &read) != nil || !read.Equal(want) {
		t.Fatalf("%s is read as %v: %v", text, read, err)
	}
	table := NewTable(read)
	for path, plays := range map[string]bool{"/live/a/hd/1.ts": false, "/live/b/index.m3u8": false, "/live/ab/1.ts": true, "/vod/a/1.ts": true, "/a": true} {
		if table.Of(path).Countries.Has("FR") != plays || table.Of(path).Countries.Has("") != plays {
			t.Errorf("%s has the rule %v", path, table.Of(path))
		}
	}
	if table.Limited != 3 || table.Free != 2 || !table.Bars("DE") || NewTable(Rules{"/live/a": want["/live/a"]}).Bars("DE") {
		t.Errorf("the table is %+v", table)
	}
}
