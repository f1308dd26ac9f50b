package bench

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
)

// An xtreamApp makes the requests of an IPTV app into which a subscriber has just typed their login.
type xtreamApp struct {
	*Device
	extension string // of the channels' URLs
}

// api returns the URL of a script of the Xtream Codes API.
func (a *xtreamApp) api(script string) string {
	return script + "?username=" + url.QueryEscape(a.opts.Name) + "&password=" + url.QueryEscape(a.opts.Password)
}

func (a *xtreamApp) action(name string) string { return a.api("/player_api.php") + "&action=" + name }

func (a *xtreamApp) pathOf(c Channel) string {
	if c.StreamID == 0 {
		return ""
	}
	return fmt.Sprintf("/live/%s/%s/%d.%s", url.PathEscape(a.opts.Name), url.PathEscape(a.opts.Password), c.StreamID, a.extension)
}

// arrive logs in and loads all lists. The whole EPG loads while the channel plays.
func (a *xtreamApp) arrive(ctx context.Context) error {
	if err := a.take(Login, func() error { return a.logIn(ctx) }); err != nil {
		return err
	}
	err := a.load(ctx, Lists, a.action("get_live_categories"), a.action("get_live_streams"),
		a.action("get_vod_categories"), a.action("get_vod_streams"), a.action("get_series_categories"), a.action("get_series"))
	if err == nil {
		a.tasks.Go(func() { _ = a.load(ctx, EPG, a.api("/xmltv.php")) }) // channels play without it
	}
	return err
}

func (a *xtreamApp) logIn(ctx context.Context) error {
	var account struct {
		User struct {
			Auth    int      `json:"auth"`
			Formats []string `json:"allowed_output_formats"`
		} `json:"user_info"`
	}
	if err := a.read(ctx, request{step: Login, target: a.api("/player_api.php")}, &account); err != nil {
		return err
	}
	if account.User.Auth != 1 { // this API refuses a login with the status 200
		return a.refuse(Login, "subscriber_unknown")
	}
	a.extension = "m3u8"
	if a.opts.Kind == XtreamTS && slices.Contains(account.User.Formats, "ts") {
		a.extension = "ts"
	}
	return nil
}

// show loads what is on now and next.
func (a *xtreamApp) show(ctx context.Context, c Channel) {
	_ = a.load(ctx, Details, a.action("get_short_epg")+"&stream_id="+strconv.Itoa(c.StreamID)) // the channel plays without it
}

func (*xtreamApp) accompany(context.Context, Channel, tuning) {}
