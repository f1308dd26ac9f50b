package apps

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/origin/catalog"
)

// An app may not come back for a day, so only the moments after a restart justify an EPG that the origin has replaced.
func TestAnOutdatedSavedEPGIsRenewedFirst(t *testing.T) {
	tier.LongIfRaced(t)
	for name, c := range map[string]struct{ stopped, idle time.Duration }{
		"after a long stop": {stopped: 25 * time.Hour},
		"at an idle edge":   {idle: 10 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			origin, l, file := largeOrigin(t), withoutLogos(16), filepath.Join(t.TempDir(), "lineup.json.gz")
			r := &rig{T: t, origin: origin.Viewers(nil)}
			epg := func() string {
				return r.firstMember(r.bytesOf(r.epg(accepting("gzip"), viewerOfMix(l, 255), l, time.UTC)))
			}
			r.start(file)
			epg()
			time.Sleep(c.stopped)
			r.start(file)
			r.keeperOf(time.UTC).peek() // reads the saved one
			if err := origin.EditVersion(catalog.KindChannel, "c3", "", catalog.Edit{Title: new("Zebra")}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(c.idle)
			if !strings.Contains(epg(), "Zebra") {
				t.Errorf("%s the first app receives the saved EPG", name)
			}
			synctest.Wait()
		})
	}
}
