package catalog

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/format/plaintext"
	"weir/origin/internal/response"
)

// A State is how far a [Recording] is.
type State string

// The states.
const (
	Pending State = "pending" // the programme is not over, or not cut yet
	Done    State = "done"
	Failed  State = "failed"
)

// A Recording is a programme of the EPG that becomes a video.
type Recording struct {
	Name        string        `json:"name"` // of the video
	Channel     string        `json:"channel"`
	Title       string        `json:"title"`
	Description string        `json:"description,omitempty"`
	Subtitle    string        `json:"subtitle,omitempty"`   // with which Title ends
	Categories  string        `json:"categories,omitempty"` // one a line, so that recordings can be compared
	Image       ImageRef      `json:"image,omitzero"`
	Start       time.Time     `json:"start"` // of the programme
	End         time.Time     `json:"end"`
	Before      time.Duration `json:"before,omitempty"` // margins
	After       time.Duration `json:"after,omitempty"`
	State       State         `json:"state"`
	Error       string        `json:"error,omitempty"`   // why it failed, or is being tried again
	Missing     time.Duration `json:"missing,omitempty"` // how much shorter than the programme the video is

	Again  bool      `json:"again,omitempty"`  // its event has gone on, so its video is to be replaced
	Replay *Audience `json:"replay,omitempty"` // it is the replay of a former event, for these viewers

	Shift *time.Duration `json:"shift,omitempty"` // of its channel's XMLTV, which Start includes; nil: it is not from there
	Reach time.Duration  `json:"reach,omitempty"` // a programme of its title that starts less far from Start is the same one
}

func recordingKey(name string) string { return "recording/" + name }

// isListed reports whether operators are still informed of the recording.
func (r *Recording) isListed() bool { return r.State == Pending || time.Since(r.End) < keepListed }

// is reports whether f is the video of the recording, and not another one of its name.
func (r *Recording) is(f *film) bool {
	return f != nil && f.Channel == r.Channel && f.Start.Before(r.End.Add(r.After)) && f.Start.Add(f.Duration).After(r.Start.Add(-r.Before))
}

// take gives a recording what the EPG says of its programme, which is on a channel.
func (r *Recording) take(v *view, c *channel, p *Programme) {
	r.Title, r.Subtitle, r.Description, r.Categories = p.Title, p.Subtitle, p.Description, strings.Join(p.Categories, "\n")
	if p.Subtitle != "" {
		r.Title += ": " + p.Subtitle
	}
	r.Image = v.programmeRef(c, p)
}

// reopened returns a copy that is to be cut again. It keeps its times and what it lacks, in case that is cancelled.
func (r *Recording) reopened() *Recording {
	again := *r
	again.State, again.Again, again.Error = Pending, true, ""
	return &again
}

// hasTitleOf reports whether a programme has the recording's title.
func (r *Recording) hasTitleOf(p *Programme) bool {
	return r.Title == p.Title || r.Title == p.Title+": "+p.Subtitle
}

// prepareToFollow notes what tells a recording's programme from the others of its channel once it has moved.
func (r *Recording) prepareToFollow(c *channel, p *Programme, all []Programme) {
	r.Reach = maxMove
	if c.event(time.Now()) != nil {
		r.Reach = maxPostponement
	} else if _, isFiled := c.filed.SourceOf(p); isFiled {
		r.Shift = new(c.later)
	}
	for i := range all {
		if other := &all[i]; r.hasTitleOf(other) && !other.Start.Equal(r.Start) {
			r.Reach = min(r.Reach, other.Start.Sub(r.Start).Abs()/2) // that one may move too
		}
	}
}

// describe gives the video of a recording the details that it lacks.
func (r *Recording) describe(f *film) {
	f.subtitle, f.picture = plaintext.Of(r.Subtitle), r.Image
	title := strings.TrimSuffix(r.Title, r.Subtitle) + f.subtitle // the title itself stays as it was typed
	f.Title, f.Description = cmp.Or(f.Title, title), cmp.Or(f.Description, plaintext.Of(r.Description))
	if f.Genres != nil {
		return
	}
	for category := range strings.Lines(r.Categories) {
		if text := plaintext.Of(category); areNames([]string{text}) {
			f.Genres = append(f.Genres, text)
		}
	}
}

// A RecordRequest chooses a programme to record.
type RecordRequest struct {
	Channel       string
	Title         string        // or a part of it; case does not count
	At            time.Time     // when it is on; zero: at any time
	Next          bool          // of several, the one that is on or comes next
	Name          string        // of the video. "": CHANNEL-TITLE-DATE-TIME
	Before, After time.Duration // margins
}

const (
	maxMargin  = 6 * time.Hour
	candidates = 12                 // that an error lists
	keepListed = 7 * 24 * time.Hour // recordings that are done or have failed
)

var namePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)

// Record makes a video of a programme in a channel's EPG: at once if it is over, else when it is. A request that is
// repeated returns the same recording. If the title fits no programme, or several, the error lists candidates.
func (c *Catalog) Record(ctx context.Context, req RecordRequest) (Recording, error) {
	c.guides.Restore(context.WithoutCancel(ctx))
	v, now := c.view(), time.Now()
	ch := v.table.get(req.Channel)
	switch {
	case ch == nil:
		return Recording{}, KindChannel.notFound(req.Channel)
	case oneLine(req.Title) == "":
		return Recording{}, badRequest("programme: a title is required")
	case min(req.Before, req.After) < 0 || max(req.Before, req.After) > maxMargin:
		return Recording{}, badRequest("before, after: allowed is 0s to %v", maxMargin)
	case req.Name != "" && !namePattern.MatchString(req.Name):
		return Recording{}, badRequest("asset %s: allowed are 1 to 64 of a-z, 0-9, - and _, beginning with a letter or digit", response.Quote(req.Name))
	case ch.Keeps <= 0:
		return Recording{}, response.Errorf(http.StatusConflict, "no_dvr", "channel %s keeps nothing to record from (channels.%[1]s.dvr)", ch.Name)
	}
	all := v.sharing(ch, now.Add(-max(ch.Keeps, maxMove)), now.Add(maxPostponement))
	p, err := choose(slices.DeleteFunc(slices.Clone(all), func(p Programme) bool { return !p.End.After(now.Add(-ch.Keeps)) }), req, now)
	if err != nil {
		return Recording{}, err
	}
	r := Recording{Name: cmp.Or(req.Name, nameOf(ch.Name, p)), Channel: ch.Name, Start: p.Start, End: p.End, Before: req.Before, After: req.After, State: Pending}
	r.take(v, ch, &p)
	r.prepareToFollow(ch, &p, all)
	if needs := later(now, r.End.Add(r.After)).Sub(r.Start); needs > ch.Keeps && !r.is(v.film(r.Name)) {
		return Recording{}, response.Errorf(http.StatusConflict, "too_long", "%.60q begins %v before it can be cut, and channel %s keeps only %v (channels.%[3]s.dvr)",
			p.Title, duration.Format(needs.Round(time.Second)), ch.Name, duration.Format(ch.Keeps))
	}
	return c.recorder.add(ctx, r)
}

// choose returns the one programme that a request means. Whole titles come before parts of titles.
func choose(all []Programme, req RecordRequest, now time.Time) (Programme, error) {
	title, when := strings.ToLower(oneLine(req.Title)), ""
	where := func(keep func(Programme) bool) []Programme {
		return slices.DeleteFunc(slices.Clone(all), func(p Programme) bool { return !keep(p) })
	}
	if !req.At.IsZero() {
		all, when = where(func(p Programme) bool { return !p.Start.After(req.At) && p.End.After(req.At) }), " at "+req.At.UTC().Format(time.RFC3339)
	} else if req.Next {
		all, when = where(func(p Programme) bool { return p.End.After(now) }), " from now on"
	}
	text := func(p Programme) string { return strings.ToLower(oneLine(p.Title + ": " + p.Subtitle)) }
	found := where(func(p Programme) bool { return strings.ToLower(oneLine(p.Title)) == title })
	if len(found) == 0 {
		found = where(func(p Programme) bool { return strings.Contains(text(p), title) })
	}
	switch {
	case len(found) == 1, len(found) > 1 && req.Next && !slices.ContainsFunc(found, func(p Programme) bool { return !strings.EqualFold(p.Title, found[0].Title) }):
		return found[0], nil
	case len(found) > 1:
		return Programme{}, response.Errorf(http.StatusConflict, "ambiguous", "%.60q fits %d programmes of channel %s:%s", req.Title, len(found), req.Channel, listOf(found, now))
	case len(all) == 0:
		return Programme{}, response.Errorf(http.StatusNotFound, "no_such_programme", "the EPG of channel %s has no programme%s that can be recorded (catalog.guide, channels.%[1]s.guide_id)", req.Channel, when)
	}
	similar := where(func(p Programme) bool {
		return slices.ContainsFunc(strings.Fields(title), func(word string) bool { return len(word) > 3 && strings.Contains(text(p), word) })
	})
	if len(similar) > 0 {
		all = similar
	}
	return Programme{}, response.Errorf(http.StatusNotFound, "no_such_programme", "channel %s has no programme %.60q%s; it has:%s", req.Channel, req.Title, when, listOf(all, now))
}

// listOf returns a line for each of the programmes around now.
func listOf(all []Programme, now time.Time) string {
	past := 0
	for past < len(all) && all[past].End.Before(now) {
		past++
	}
	first := max(0, min(past-candidates/3, len(all)-candidates))
	var b strings.Builder
	for _, p := range all[first:min(first+candidates, len(all))] {
		fmt.Fprintf(&b, "\n  %s  %.100s", p.Start.Format(time.RFC3339), oneLine(p.Title))
		if p.Subtitle != "" {
			fmt.Fprintf(&b, ": %.100s", oneLine(p.Subtitle))
		}
	}
	if len(all) > candidates {
		fmt.Fprintf(&b, "\n  and %d more", len(all)-candidates)
	}
	return b.String()
}

// nameOf returns a video's name, which is the same on both origins of a pair.
func nameOf(channel string, p Programme) string {
	name, date := channel+"-"+words(p.Title), strings.TrimSuffix(p.Start.Format("-20060102-150405"), "00")
	return strings.TrimRight(name[:min(len(name), 64-len(date))], "-") + date
}

// Recordings returns those that are pending, and those of the last seven days, by start.
func (c *Catalog) Recordings() (all []Recording) {
	v := c.view()
	for _, r := range c.entries.recordings(true) {
		if r.State == Pending {
			all = append(all, c.recorder.describe(v, *r))
		} else if r.isListed() && (r.State != Done || r.is(v.film(r.Name))) {
			all = append(all, *r)
		}
	}
	return all
}

// Cancel forgets a recording that is pending or has failed.
func (c *Catalog) Cancel(name string) error { return c.recorder.cancel(name) }
