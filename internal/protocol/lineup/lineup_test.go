package lineup

import "testing"

// Whatever an origin sends, an edge either refuses it or can follow all its references.
func FuzzParse(f *testing.F) {
	f.Add(`{"channels":[{"dir":"/live/a/","id":1,"groups":["g"]}],"videos":[{"dir":"/vod/b/","id":2,"series":"s"}],"groups":[{"name":"g"}],"series":[{"name":"s"}],"hidden":{"x":null}}`)
	f.Add(`{"channels":[{"dir":"/live/a/","id":1,"groups":["g"]}],"videos":[]}`)
	f.Add(`{"channels":[{"dir":"/live/a/","id":1},{"dir":"/live/b/","id":1}],"videos":[]}`)
	f.Add(`{"channels":[null],"videos":[{"dir":"/","id":1}],"groups":[null]}`)
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Parse([]byte(text), nil)
		if err != nil {
			return
		}
		for _, e := range append(l.Channels, l.Videos...) {
			if l.ByID(e.ID) != e || l.Find(e.Dir+"index.m3u8") == nil || e.Name() == "" || (l.SeriesOf(e) == nil) != (e.Series == "") {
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
