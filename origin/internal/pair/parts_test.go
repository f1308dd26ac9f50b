package pair

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"weir/origin/internal/live"
)

// A part that the follower lists otherwise than the leader would have two contents under one URL.
func TestPartsArriveAsTheyWereSent(t *testing.T) {
	if n := reflect.TypeFor[live.Part]().NumField(); n != 5 {
		t.Fatalf("a part has %d fields, and five of them travel", n)
	}
	sent := Segment{Parts: Parts{{Duration: time.Second / 3, To: 90228, Independent: true}, {Duration: 1, From: 90228, To: 1 << 39, Of: "e1-7.m4s"}}}
	text, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	var got Segment
	if err := json.Unmarshal(text, &got); err != nil || !slices.Equal(got.Parts, sent.Parts) {
		t.Errorf("%s arrived as %v: %v", text, got.Parts, err)
	}
}

func FuzzParts(f *testing.F) {
	for _, text := range []string{"", "1 0 5 1 \n2 5 9 0 e1-7.m4s\n", "\n", "1 2 3\n", "1 2 3 x \n", "99999999999999999999 0 0 0 "} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var parts, again Parts
		if parts.UnmarshalText(text) != nil {
			return
		}
		out, _ := parts.MarshalText()
		if err := again.UnmarshalText(out); err != nil || !slices.Equal(parts, again) {
			t.Errorf("%q is %v, and then %v: %v", text, parts, again, err)
		}
	})
}
