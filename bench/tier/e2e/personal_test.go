package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

// remember stores a history in the main profile of a link, once the edge knows that.
func (s *service) remember(link string, history []viewerapi.MemoryItem) {
	s.t.Helper()
	body, err := json.Marshal(viewerapi.Memory{History: history})
	s.must(nil, err)
	eventually(s.t, 5*time.Minute, "a history", func() error {
		resp, err := http.Post(link+mainMemory, "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
}

// Five households have watched the same westerns. Ann has seen the first, and dismisses the second with her remote control.
func TestHomeIsPersonal(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 8, 60)
	titles := []string{"Dry Creek " + markup, "The Last Coach", "Red Mesa", "Silver Spurs", "High Plains", "Cold Trail", "Two Rivers", "The Long Ride", "Sundown"}
	var fans []viewerapi.MemoryItem
	for i, title := range titles {
		name := fmt.Sprintf("video-%05d", i)
		s.must(s.API.EditListing(t.Context(), "film", name, api.Listing{Title: &title}))
		fans = append(fans, viewerapi.MemoryItem{Kind: viewerapi.Video, Name: name, At: int64(1 + i), Finished: true})
	}
	for i := range 5 {
		fan, err := s.API.Subscriber(t.Context(), http.MethodPut, fmt.Sprint("fan", i), api.SubscriberRequest{Password: new(annsPassword)})
		s.must(fan, err)
		s.remember(s.Viewers+fan.Link[strings.Index(fan.Link, "/s/"):], fans)
	}
	history := []viewerapi.MemoryItem{fans[0], {Kind: viewerapi.Live, Name: "c7", At: time.Now().UnixMilli(), Duration: 7200}}
	s.remember(s.link, history)
	s.awaitViewed("profiles/main/memory", "c7")
	const personal = "personal-home?watched=vod/video-00000"
	s.awaitViewed(personal, "Sundown")

	row := func(heading string) string {
		return fmt.Sprintf(`[...document.querySelectorAll('.shelf')].find((s) => s.firstChild.textContent.startsWith(%q))?.querySelector('ul').textContent`, heading)
	}
	phone, tv := newPhone(t), newTelevision(t)
	phone.Go(s.link)
	inspect(phone.Page, "home", "For you", "Because you watched Dry Creek "+markup)
	phone.Holds(row("For you") + `.includes('The Last Coach') && !` + row("For you") + `.includes('Dry Creek')`)
	phone.Holds(`performance.getEntriesByType('resource').every((e) => !/viewer\/v1\/.*(video-0|c7)/.test(e.name))`) // her history is in no URL

	tv.Go(s.link)
	tv.Shows("For you")
	keysReach(tv.Page, kb.ArrowDown, "Channel 7")
	keysReach(tv.Page, kb.ArrowDown, "The Last Coach")
	tv.examine("home")
	keysReach(tv.Page, kb.Enter, "Play")
	keysReach(tv.Page, kb.ArrowRight+kb.ArrowRight, "Not for me")
	tv.examine("details")
	tv.Keys(kb.Enter)
	tv.Shows("For you", "Red Mesa")
	tv.Hides("The Last Coach")
	keysReach(tv.Page, "", "Red Mesa")

	s.awaitViewed("profiles/main/memory", `"removed":true`)
	phone.Go(s.Viewers + "/play/")
	phone.Shows("For you", "Red Mesa")
	phone.Hides("The Last Coach")

	(&smallService{Node: s.Node}).runs(t, "settings", "set", "profiles.history=false")
	s.awaitViewed(personal, `{"for_you":[],"because":[],"channels":[]}`)
	phone.Go(s.Viewers + "/play/")
	phone.Shows("On now")
	phone.Hides("For you")
}

// An edge gets all that the app requests for Home, in turns with the personal rows and without. Nearly all its viewers
// share the rest of Home, which makes the personal rows weigh most.
func TestThePersonalRowsCostAnEdgeLittle(t *testing.T) {
	story(t, tier.App, tier.Timing)
	const viewers, turns, arrivals = 200, 8, 3
	s := startListed(t, 100, 20_000)
	invitation, err := s.Command("invite", "edge", "--address", "127.0.0.1").Output()
	s.must(nil, err)
	words := strings.Fields(string(invitation))
	edge := served.Start(t, served.Options{Weir: weirBinary, Join: words[len(words)-1], Args: []string{"--name", "edge2"}, OnlyWarnings: true})
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: viewers}}
	defer client.CloseIdleConnections()
	lengths, byLength := []int{10, 0, 90}, map[int][]homeDevice{}
	for _, videos := range lengths {
		for i := range viewers {
			fan, err := s.API.Subscriber(t.Context(), http.MethodPut, fmt.Sprintf("fan%d-%d", videos, i), api.SubscriberRequest{Password: new(annsPassword)})
			s.must(fan, err)
			d := newHomeDevice(edge.Viewers+fan.Link[strings.Index(fan.Link, "/s/"):], i, videos)
			s.remember(d.link, d.history)
			byLength[videos] = append(byLength[videos], d)
		}
	}
	for _, videos := range lengths {
		devices := byLength[videos]
		if videos > 0 {
			(&service{t: t, link: devices[0].link}).awaitViewed(devices[0].personal, `"watched"`)
		}
		costs := map[bool][]time.Duration{}
		for turn := range 2 * turns {
			isPersonal, before := turn%2 == 1, cpuTimeOf(t, edge.PID())
			var running sync.WaitGroup
			for _, d := range devices {
				running.Go(func() {
					for range arrivals {
						d.openHome(t, client, isPersonal)
					}
				})
			}
			running.Wait()
			costs[isPersonal] = append(costs[isPersonal], (cpuTimeOf(t, edge.PID())-before)/(viewers*arrivals))
		}
		// The medians leave out the turns in which the viewers connect, or the edge has other work.
		without, with := slices.Sorted(slices.Values(costs[false]))[turns/2], slices.Sorted(slices.Values(costs[true]))[turns/2]
		t.Logf("with %d videos in the history, Home costs %v without the personal rows, and %v with", videos, without, with)
		tier.AtMost(t, fmt.Sprintf("the cost of Home with %d videos, as a multiple of that without the personal rows", videos), float64(with)/float64(without), 1.5)
	}
}

// A homeDevice sends what the app does, as ui/src/player/browse/home has it.
type homeDevice struct {
	link     string
	history  []viewerapi.MemoryItem
	personal string // the request for the personal rows
	begun    []string
}

// newHomeDevice has a viewer finish four of five videos, which they share with a tenth of the others.
func newHomeDevice(link string, number, videos int) homeDevice {
	d := homeDevice{link: link}
	var watched, channels []string
	for i, n := range rand.New(rand.NewPCG(uint64(number), 0)).Perm(3 * videos)[:videos] {
		item := viewerapi.MemoryItem{Kind: viewerapi.Video, Name: fmt.Sprintf("video-%05d", number%10*2000+n),
			At: 1.7e12 - int64(i), Position: 3000, Duration: 3600, Finished: i%5 > 0}
		d.history = append(d.history, item)
		if !item.Finished {
			d.begun = append(d.begun, "vod/"+item.Name)
		}
		watched = append(watched, "vod/"+item.Name)
	}
	for i := range 5 {
		item := viewerapi.MemoryItem{Kind: viewerapi.Live, Name: fmt.Sprint("c", 1+(number+i)%100), At: time.Now().UnixMilli(), Duration: 3600}
		d.history, channels = append(d.history, item), append(channels, fmt.Sprintf("%s:3600:%d", item.Name, item.At))
	}
	d.personal = "personal-home?watched=" + strings.Join(watched, ",") + "&channels=" + strings.Join(channels, ",")
	return d
}

func (d homeDevice) openHome(t *testing.T, client *http.Client, isPersonal bool) {
	read := func(resp *http.Response, err error) {
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			t.Error(resp.Request.URL.Path, resp.Status, err)
		}
	}
	root := d.link + viewerapi.Root
	var profiles sync.WaitGroup
	profiles.Go(func() { read(client.Get(root + "profiles")) })
	profiles.Go(func() { read(client.Get(root + "profiles/main/memory")) })
	read(client.Get(root + "home"))
	profiles.Wait()
	if len(d.begun) > 0 { // a title that is gone keeps two arrivals from sharing the response
		read(client.PostForm(root+"titles", url.Values{"ids": {fmt.Sprintf("%s,vod/%d", strings.Join(d.begun, ","), rand.Int())}}))
	}
	if isPersonal {
		path, form, _ := strings.Cut(d.personal, "?")
		read(client.Post(root+path, "application/x-www-form-urlencoded", strings.NewReader(form)))
	}
}

// cpuTimeOf returns that of the threads of a process. Its stat has only hundredths of a second.
func cpuTimeOf(t *testing.T, pid int) (sum time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if len(threads) == 0 {
		tier.Unsupported(t, "the kernel has no schedstat:", err)
	}
	for _, name := range threads {
		var ran time.Duration
		text, _ := os.ReadFile(name) // a thread may have ended
		_, _ = fmt.Sscan(string(text), &ran)
		sum += ran
	}
	return sum
}
