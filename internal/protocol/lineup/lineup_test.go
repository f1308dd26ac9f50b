package lineup

import (
	"reflect"
	"testing"
)

const twoPieces = `{"channels":[{"dir":"/live/a/","id":1,"groups":["g"]}],"videos":[{"dir":"/vod/b/","id":2,"series":"s"}],"hidden":{"x":null}}
{"groups":[{"name":"g"}],"series":[{"name":"s"}]}
`

// Whatever an origin sends, an edge either refuses it or can follow all its references. The lineup that it has had
// before makes no difference.
func FuzzParse(f *testing.F) {
	f.Add(twoPieces)
	f.Add(twoPieces + twoPieces)
	f.Add(twoPieces + `{"channels":[{"dir":"/live/c/","id":2}]}`)
	f.Add(twoPieces + `{"channels":[{"dir":"/live/a/","id":3}]}`)
	f.Add(`{"channels":[{"dir":"/live/a/","id":1,"groups":["g"]}],"videos":[{"dir":"/vod/b/","id":2,"series":"s"}],"hidden":{"x":null}}`)
	f.Add(`{"channels":[{"dir":"/live/a/","id":2},{"dir":"/live/c/","id":1}],"videos":[]}`)
	f.Add(`{"channels":[{"dir":"/live/a/","id":1},{"dir":"/live/b/","id":1}],"videos":[]}`)
	f.Add(`{"channels":[null],"videos":[{"dir":"/","id":1}],"groups":[null]}`)
	earlier, err := Parse([]byte(twoPieces), nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Parse([]byte(text), earlier)
		alone, errAlone := Parse([]byte(text), nil)
		if (err == nil) != (errAlone == nil) || err == nil && !reflect.DeepEqual(l.AsOnePiece(), alone.AsOnePiece()) {
			t.Fatalf("after another lineup it is %v (%v), and else %v (%v)", l, err, alone, errAlone)
		}
		if err != nil {
			return
		}
		if l.byDir.Len() != len(l.Channels)+len(l.Videos) || l.byID.Len() != l.byDir.Len() {
			t.Error("titles that are gone can be found")
		}
		for _, e := range append(l.Channels, l.Videos...) {
			if l.ByID(e.ID) != e || l.Find(e.Dir+"index.m3u8") != e || e.Name() == "" || (l.SeriesOf(e) == nil) != (e.Series == "") {
				t.Errorf("%+v cannot be found", e)
			}
			for _, g := range e.Groups {
				if l.Group(g) == nil {
					t.Errorf("%+v is in no such group", e)
				}
			}
		}
	})
}
