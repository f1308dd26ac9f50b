package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/viewerapi"
)

// How the viewers' app behaves. ui/src/player has the same values.
const (
	profilePatience = 2 * time.Second  // for which Home waits for the profile's memory
	reportEvery     = 10 * time.Second // CMCD
	detailsEvery    = 30 * time.Second
	eventEvery      = 10 * time.Second // the details of an event that is not over
	guideBlock      = 3 * time.Hour
)

// homeImages is about how many images the first screen of Home has.
const homeImages = 12

// A viewersApp makes the requests of weir's own app on a new device.
type viewersApp struct {
	*Device
	service viewerapi.Service
	login   viewerapi.Login
	stored  bool // the profile's history has the channel
}

// root returns where the subscriber's API is.
func (a *viewersApp) root() string { return a.login.Link + viewerapi.Root }

func (a *viewersApp) pathOf(c Channel) string {
	return a.login.Link + "/live/" + c.Name + "/index.m3u8"
}

func (a *viewersApp) arrive(ctx context.Context) error {
	if err := a.take(Page, func() error { return a.openPage(ctx) }); err != nil {
		return err
	}
	step, logIn := Login, a.logInByPassword
	if a.opts.Kind == Television {
		step, logIn = LoginByCode, a.logInByCode
	}
	err := a.take(step, func() (err error) {
		if a.login, err = logIn(ctx, step); err != nil {
			return err
		}
		return a.reload(ctx, step)
	})
	if err != nil {
		return err
	}
	if err := a.openHome(ctx); err != nil {
		return err
	}
	return a.browse(ctx)
}

// filesInPage matches the folder of the app's scripts.
var filesInPage = regexp.MustCompile(`/play/files/\w+/`)

// openPage loads the app up to its form for a login, and the scripts that it prefetches for playing.
func (a *viewersApp) openPage(ctx context.Context) error {
	if a.opts.NoPages {
		return a.readService(ctx, Page)
	}
	page, err := a.text(ctx, request{step: Page, target: "/play/"})
	if err != nil {
		return err
	}
	var files []string
	if folder := filesInPage.Find(page); folder != nil { // earlier releases have none
		for name := range strings.FieldsSeq("main.css main.js app.css app.js en.json hls.js controls.css controls.js") {
			files = append(files, string(folder)+name)
		}
	}
	if err := a.getAll(ctx, Page, files...); err != nil {
		return err
	}
	if err := a.readService(ctx, Page); err != nil {
		return err
	}
	if _, err := a.send(ctx, request{step: Page, target: viewerapi.Root + "home", mayDeny: true}); err != nil {
		return err
	}
	_, err = a.send(ctx, request{step: Page, target: "/play/login/restore", post: "{}", mayLack: true})
	return err
}

func (a *viewersApp) readService(ctx context.Context, step Step) error {
	return a.read(ctx, request{step: step, target: viewerapi.Root + "service"}, &a.service)
}

func (a *viewersApp) logInByPassword(ctx context.Context, step Step) (login viewerapi.Login, _ error) {
	form := url.Values{"username": {a.opts.Name}, "password": {a.opts.Password}, "even_expired": {"true"}}
	err := a.read(ctx, request{step: step, target: "/s/login", post: form.Encode(), postType: formType}, &login)
	return login, err
}

// logInByCode shows a code, and polls until the subscriber has confirmed it on their phone, which logs in for that.
func (a *viewersApp) logInByCode(ctx context.Context, step Step) (login viewerapi.Login, _ error) {
	var pending viewerapi.PendingLogin
	if err := a.read(ctx, request{step: step, target: viewerapi.Root + "login/code", post: "{}"}, &pending); err != nil {
		return login, err
	}
	poll := request{step: step, target: viewerapi.Root + "login/poll", post: jsonOf(pending.LoginSecret)}
	if err := a.read(ctx, poll, &login); err != nil {
		return login, err
	}
	phone, err := a.logInByPassword(ctx, step)
	if err == nil {
		_, err = a.send(ctx, request{step: step, target: phone.Link + viewerapi.Root + "login/confirm", post: jsonOf(pending.LoginCode)})
	}
	for err == nil && login.Link == "" {
		if err = pause(ctx, time.Duration(max(1, pending.Interval))*time.Second); err == nil {
			err = a.read(ctx, poll, &login)
		}
	}
	return login, err
}

// reload loads the page again, as the app does after a login. The scripts come from the browser's cache.
func (a *viewersApp) reload(ctx context.Context, step Step) error {
	if a.opts.NoPages {
		return nil
	}
	if err := a.getAll(ctx, step, "/play/", viewerapi.Root+"service"); err != nil {
		return err
	}
	_, err := a.send(ctx, request{step: step, target: "/play/login/keep", post: jsonOf(a.login), mayLack: true})
	return err
}

// openHome loads Home, and beside it the profile. The app goes on without a profile or an image that fails.
func (a *viewersApp) openHome(ctx context.Context) error {
	profile := a.readProfile(ctx)
	patient := time.Now().Add(profilePatience)
	var home viewerapi.Home
	err := a.take(Home, func() error {
		err := a.read(ctx, request{step: Home, target: a.root() + "home"}, &home)
		if err == nil && a.service.RenewURL != "" {
			err = a.getAll(ctx, Home, a.root()+"account")
		}
		return err
	})
	if err != nil {
		return err
	}
	backoff.SleepOrWake(ctx, time.Until(patient), profile)
	a.readPersonalRows(ctx)
	if images := imagesOf(&home); len(images) > 0 {
		a.tasks.Go(func() { _ = a.take(Images, func() error { return a.loadImages(ctx, images) }) })
	}
	return ctx.Err()
}

// readProfile requests the list of profiles and the memory of the first at once, so that an edge reads both in one batch.
// The app repeats only the second request. The channel is closed when that is over.
func (a *viewersApp) readProfile(ctx context.Context) <-chan struct{} {
	over := make(chan struct{})
	if !a.service.Profiles {
		close(over)
		return over
	}
	a.tasks.Go(func() { _, _ = a.sendOnce(ctx, request{step: Profile, target: a.root() + "profiles"}) })
	a.tasks.Go(func() {
		defer close(over)
		_ = a.load(ctx, Profile, a.root()+"profiles/main/memory")
	})
	return over
}

const formType = "application/x-www-form-urlencoded"

// readPersonalRows requests the rows that follow from a history. Most subscribers have one, but test subscribers have none
// at first, and never a video. So it names the channel that they are about to watch. The app goes on without the rows.
func (a *viewersApp) readPersonalRows(ctx context.Context) {
	if a.service.History {
		form := fmt.Sprintf("watched=&channels=%s:3600:%d&without=", url.QueryEscape(a.opts.Channel.Name), time.Now().UnixMilli())
		_, _ = a.sendOnce(ctx, request{step: Home, target: a.root() + "personal-home", post: form, postType: formType, mayLack: true})
	}
}

// imagesOf returns the paths of the first images of Home. The app loads none from other hosts.
func imagesOf(home *viewerapi.Home) (paths []string) {
	for _, title := range slices.Concat(home.Featured, home.OnNow, home.Upcoming, home.Replays, home.New) {
		wide := title.Backdrop
		if title.Now != nil && title.Now.Image != "" {
			wide = title.Now.Image
		}
		for _, image := range []string{wide, title.Image} {
			isOwn := strings.HasPrefix(image, "/") && !strings.HasPrefix(image, "//")
			if isOwn && len(paths) < homeImages && !slices.Contains(paths, image) {
				paths = append(paths, image)
			}
		}
	}
	return paths
}

// loadImages requests each once, as a browser does. It returns the last failure.
func (a *viewersApp) loadImages(ctx context.Context, paths []string) (failure error) {
	for _, image := range paths {
		if _, err := a.sendOnce(ctx, request{step: Images, target: a.login.Link + image, mayLack: true}); err != nil {
			failure = err
		}
	}
	return failure
}

// browse finds the channel: half of the viewers in the list of channels, a quarter in the EPG, and the rest on Home.
func (a *viewersApp) browse(ctx context.Context) error {
	switch a.opts.Number % 4 {
	case 0, 2:
		return a.load(ctx, Lists, a.root()+"genres", a.root()+"channels?offset=0&limit=100")
	case 1:
		block := time.Now().Truncate(guideBlock)
		grid := fmt.Sprintf("grid?from=%d&to=%d&offset=0&limit=40", block.Add(-guideBlock).Unix(), block.Add(3*guideBlock).Unix())
		// A viewer whom the EPG keeps waiting takes the channel from Home.
		a.tasks.Go(func() { _ = a.load(ctx, EPG, a.root()+"genres", a.root()+grid) })
	}
	return nil
}

// show reads the channel's details again and again. A hidden channel has none.
func (a *viewersApp) show(ctx context.Context, c Channel) {
	r := request{step: Details, target: a.root() + "title?id=" + url.QueryEscape("live/"+c.Name), mayLack: true}
	for {
		var details viewerapi.Details
		_ = a.take(Details, func() error { return a.read(ctx, r, &details) }) // the channel plays without them
		every := detailsEvery
		if e := details.Event; e != nil && (e.State == "upcoming" || e.State == "live") {
			every = eventEvery
		}
		if pause(ctx, every) != nil {
			return
		}
	}
}

// accompany stores the viewer's channel in their history, and reports the playback to the edge that serves it. The app
// stores it five minutes after it was opened, which gives edges the same rate, but later than most rehearsals last.
func (a *viewersApp) accompany(ctx context.Context, c Channel, at tuning) {
	if a.service.Profiles && a.service.History && c == a.opts.Channel && !a.stored {
		change := viewerapi.Memory{History: []viewerapi.MemoryItem{{Kind: viewerapi.Live, Name: c.Name, At: time.Now().UnixMilli()}}}
		err := a.take(History, func() error {
			_, err := a.send(ctx, request{step: History, target: a.root() + "profiles/main/memory", post: jsonOf(change)})
			return err
		})
		a.stored = err == nil // the channel plays without it
	}
	opened, _, _ := strings.Cut(at.path, "?")
	for at.cmcd != nil && pause(ctx, reportEvery) == nil {
		report := request{target: path.Dir(opened) + "/_cmcd", post: at.cmcd.event(), postType: "application/cmcd"}
		_, _ = report.send(ctx, at.edge, nil) // the app ignores the response, and a busy edge refuses reports first
		a.opts.Player.Stats.request(0)
	}
}

func jsonOf(v any) string {
	text, _ := json.Marshal(v) // it has only strings and numbers
	return string(text)
}
