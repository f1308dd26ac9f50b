package lines

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	firstVisit   = 5 * time.Second  // how long the viewer watches before they leave for the first time
	beforeChange = 3 * time.Second  // how long they watch before they change the channel
	longestWait  = 30 * time.Second // for a frame
)

// phoneScreen has players choose renditions as for a phone's pixels, which the browser then need not draw.
const phoneScreen = `Object.defineProperty(window, 'devicePixelRatio', { value: 3 })`

// A visit is the return of a viewer whose browser has been on the site before.
type visit struct {
	trace         *trace
	first, change seen // of the first channel, and of the next
	strain        strain
}

// returnAll has a viewer return over each trace, to two channels of a named ladder. Real frames are dear to decode,
// so these viewers watch one after another.
func (b *bench) returnAll() (visits []visit) {
	if !b.has("returning") {
		return nil
	}
	b.say("encoding the named ladder, and filling its playlists")
	stop := b.broadcast(namedLadder(b.t), b.pushOutput("one"), b.pushOutput("two"))
	defer stop()
	b.awaitPast("two", 12*time.Second)
	for _, tr := range b.traces {
		b.t.Run(tr.name+"/returning", func(t *testing.T) {
			profile := t.TempDir()
			b.visitFirst(t, tr, profile)
			for range *returns {
				visits = append(visits, b.visitAgain(t, tr, profile))
			}
		})
	}
	return visits
}

// visitFirst fills a profile's cache and storage.
func (b *bench) visitFirst(t *testing.T, tr *trace, profile string) {
	browser := b.phone(t, tr, profile)
	browser.open(b.player("live/one"))
	browser.awaitFirstFrame(longestWait)
	time.Sleep(firstVisit)
	browser.quit()
}

// visitAgain starts a browser with a used profile. It has no connection, and its trace is at the start.
func (b *bench) visitAgain(t *testing.T, tr *trace, profile string) visit {
	v := visit{trace: tr}
	browser := b.phone(t, tr, profile)
	before := readProcessorTimes(t)
	browser.open(b.player("live/one"))
	browser.awaitFirstFrame(longestWait)
	time.Sleep(beforeChange)
	v.first = browser.seen()

	browser.open(b.player("live/two"))
	browser.await("location.pathname.endsWith('/two') && observer.seen.first > 0", longestWait)
	v.change = browser.seen()
	v.strain = strainSince(t, before, browser.line)
	browser.quit()
	b.say("returning over %s: first frame %s, change of channel %s, machine %v", tr.name, waited(v.first.First), waited(v.change.First), v.strain)
	return v
}

func (b *bench) phone(t *testing.T, tr *trace, profile string) *browser {
	browser := newBrowser(t, tr, b.certificate, chromedp.UserDataDir(profile))
	browser.addScript(phoneScreen)
	return browser
}
