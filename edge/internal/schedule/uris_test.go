package schedule

import (
	"slices"
	"strings"
	"testing"
)

// MediaURIs finds each segment and part that Scan does. A limit of quality would not guard one that it misses.
func FuzzMediaURIs(f *testing.F) {
	const head = "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
	f.Add("\ufeff" + head + "#EXT-X-MAP:URI=\"i.mp4\"\r\n#EXTINF:2,\r\n ../a%20b.ts?x=1 \r\n#EXT-X-ENDLIST")
	f.Add(head + "#EXT-X-PART:DURATION=1,URI=\"p1\"\n#EXTINF:2,\n/a.m4s\n#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"p2\"\n")
	f.Add(head + "#EXT-X-PART:X-URI=\"other\",URI=\"p1\"\n#EXT-X-PART:URI=p2\n#EXT-X-PART:URI=\"")
	f.Fuzz(func(t *testing.T, text string) {
		found := slices.Collect(MediaURIs([]byte(text)))
		if len(found) > strings.Count(text, "\n")+1 || slices.Contains(found, "") {
			t.Fatalf("found %q", found)
		}
		l, err := Scan([]byte(text))
		if err != nil {
			return
		}
		listed := slices.Concat(l.Parts, l.Hints)
		for _, s := range l.Segments {
			listed = append(listed, s.URI)
		}
		for _, uri := range listed {
			uri = strings.Trim(uri, "\ufeff \t\r")
			if uri != "" && !slices.Contains(found, uri) {
				t.Errorf("%q is not among %q", uri, found)
			}
		}
	})
}
