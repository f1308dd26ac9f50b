package playback_test

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/media"
	"weir/origin"
)

// newestInMPD returns the URL of the last segment that the MPD lists of the rendition hi.
func (r *rig) newestInMPD() string {
	all := regexp.MustCompile(`(?s)media="(hi/[^"]*)" startNumber="(\d+)".*?</SegmentTimeline>`).FindAllStringSubmatch(string(r.body("/live/c/index.mpd")), -1)
	last := all[len(all)-1]
	next, _ := strconv.Atoi(last[2])
	for _, s := range regexp.MustCompile(`<S [^r>]*(?:r="(\d+)")?`).FindAllStringSubmatch(last[0], -1) {
		more, _ := strconv.Atoi(s[1])
		next += 1 + more
	}
	return "/live/c/" + strings.Replace(last[1], "$Number$", fmt.Sprint(next-1), 1)
}

// The segment that an MPD lists last grows into the encrypted segment, also where it is the first with a new key.
func TestEncryptedSegmentsGrow(t *testing.T) {
	for _, scheme := range []media.Scheme{media.CBCS, media.CENC} {
		inRig(t, encrypting(origin.Options{}, &scheme, keys{}, prometheus.NewRegistry()), &strings.Builder{}, func(r *rig) {
			c, marks := r.chunker(), map[string]bool{}
			c.push(16)
			for range 10 {
				target, grown := r.newestInMPD(), make(chan answer)
				go func() { grown <- r.request("GET", target) }()
				synctest.Wait()
				clear, _, id := media.CutMark(target)
				marks[id.UUID()] = true
				if a := r.request("GET", clear); a.status == http.StatusOK {
					r.Errorf("%s is served", clear)
				}
				c.push(5)
				if a := <-grown; a.header.Get("Weir-Growing") == "" || !bytes.Equal(a.body, r.body(target)) {
					r.Errorf("%s has not grown into its segment: %d, %d bytes, %v", target, a.status, len(a.body), a.header)
				}
			}
			if len(marks) < 2 {
				r.Errorf("the key has not changed")
			}
		})
	}
}
