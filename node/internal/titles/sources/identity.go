package sources

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

const (
	listAmbiguous = "list_ambiguous"
	// slotFor is how long a channel counts as a slot for events after its title has changed. Some have one event a week.
	slotFor = 10 * 24 * time.Hour
)

// known returns what the list has said of its channels so far.
func (p *plan) known() iptv.Known {
	known := iptv.Known{Own: entriesOf(p.members), Order: make(map[string]int, len(p.members)),
		Gone: map[string]bool{}, Slots: map[string]bool{}, ByURL: p.byURL}
	for name, m := range p.members {
		known.Order[name] = m.Position
		if !m.Left.IsZero() {
			known.Gone[name] = true
		}
		if p.now.Sub(m.Retitled) < slotFor {
			known.Slots[name] = true
		}
		if m.Parked != nil { // its URL says nothing of it any more
			m.Input = ""
			known.Own[name] = m.Entry
		}
	}
	return known
}

// retitled returns when a channel's URL last got a quite different title.
func (p *plan) retitled(channel string) time.Time {
	if p.matches.Retitled[channel] {
		return p.now
	}
	return p.members[channel].Retitled
}

// checkDoubts refuses a list in which it is uncertain which entry is which channel, unless an operator has decided.
func (p *plan) checkDoubts(items []item) error {
	p.doubts = map[string]string{}
	example, digest := "", sha256.New()
	for i, x := range items {
		doubt := p.matches.Doubts[i]
		if doubt == "" {
			continue
		}
		fmt.Fprintf(digest, "%q %q %q\n", x.Title, x.GuideID, doubt)
		if x.channel != "" {
			p.doubts[x.channel] = doubt
		}
		if example == "" {
			example = fmt.Sprintf("%.80q, where %s", x.Title, doubt)
		}
	}
	isDecided := p.force || p.byURL
	isUnseen := p.notePreview(string(digest.Sum(nil)), isDecided)
	switch {
	case len(p.matches.Doubts) == 0, isDecided && !isUnseen:
		return nil
	case isDecided:
		return api.Errorf(http.StatusConflict, listAmbiguous, "the list has changed since its preview, and leaves other entries in doubt, such as %s, "+
			"so no channel is changed: weir source refresh %s --dry-run shows them", example, p.name)
	}
	err := api.Errorf(http.StatusConflict, listAmbiguous, "the list leaves %d of its entries in doubt, such as %s, so no channel is changed: "+
		"weir source refresh %s --dry-run shows them, --force goes by their titles and EPG IDs, and --by-url by their URLs", len(p.matches.Doubts), example, p.name)
	if !p.isPreview {
		return err
	}
	p.source.Problem, p.source.ProblemCode = err.Error(), problem.SourceAmbiguous
	p.out.Warnings = append(p.out.Warnings, "the list is ambiguous, and waits for you: --force takes it as shown here, and --by-url leaves the channels in doubt on their URLs")
	return nil
}

// notePreview remembers the doubts that a preview shows, and reports whether a decision meets others. A list is fetched
// again for the decision, and the partner may have changed it. A preview holds up one decision only, so that a forgotten
// one does not stop a script for good.
func (p *plan) notePreview(doubts string, isDecided bool) (isUnseen bool) {
	previews := p.service.previews
	seen, wasShown := previews[p.name]
	switch {
	case p.isPreview && !p.isNew():
		previews[p.name] = doubts
	case p.isPreview:
	case isDecided, len(p.matches.Doubts) == 0:
		delete(previews, p.name)
	}
	return !p.isPreview && wasShown && seen != doubts
}

// noteRenumbering has a list refreshed more often once its stations have taken each other's URLs. From each such change
// until the next refresh, channels show their neighbours.
func (p *plan) noteRenumbering() {
	s := &p.source
	if !p.matches.Renumbered || p.byURL {
		return
	}
	warning := "the partner has given its URLs to other stations, so channels have shown the wrong ones since: ask for URLs that stay"
	if s.URL != "" && !s.OwnEvery && s.Every.Duration() == usualEvery {
		s.Every = api.Seconds(retryAfter)
		warning += ". From now on the list is refreshed every 15 minutes"
	}
	p.out.Warnings = append(p.out.Warnings, warning)
	if !p.isPreview {
		p.service.opts.Log.Warn("a partner has given its URLs to other stations", "list", p.name)
	}
}

// parked is the list's input of a channel that has left the list, and whose URL another station has taken.
type parked struct {
	Input string `json:"input,omitempty"` // with the operator's options; "": the channel did not have it
	At    int    `json:"at,omitempty"`    // among its inputs
	Slate bool   `json:"slate,omitempty"` // it was the only one, and a slate stands in
}

const slate = "slate"

// putBack returns a channel's inputs with the parked one, if there is one.
func (x *parked) putBack(inputs []string) []string {
	if x == nil || x.Input == "" {
		return inputs
	}
	if !x.Slate {
		return slices.Insert(inputs, min(x.At, len(inputs)), x.Input)
	}
	if at := slices.Index(inputs, slate); at >= 0 { // or else the operator has replaced it
		inputs[at] = x.Input
	}
	return inputs
}

// parkUsurped takes the list's input from the channels that have left it, if an entry has that URL now. They are hidden,
// but favourites and recordings would still get the other station.
func (p *plan) parkUsurped(entries []api.Entry) {
	if p.source.BackupOf != "" {
		return
	}
	usurped := sync.OnceValue(func() func(api.Entry) bool { return iptv.Usurped(entries) })
	for name, m := range p.members {
		if m.Left.IsZero() || m.Parked != nil || !usurped()(m.Entry) {
			continue
		}
		if err := p.park(name, m); err != nil {
			p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("channel %s has left the list, and keeps a URL that is another station's now: %v", name, err))
		}
	}
}

func (p *plan) park(name string, m member) error {
	m.Parked = &parked{}
	if m.Deleted {
		p.members[name] = m
		return nil
	}
	inputs, err := p.channels.Inputs(name)
	if at := indexOf(inputs, m.Input); err == nil && at >= 0 {
		m.Parked = &parked{Input: inputs[at], At: at, Slate: len(inputs) == 1}
		inputs = slices.Delete(inputs, at, at+1)
		if m.Parked.Slate {
			inputs = []string{slate}
		}
		_, err = p.channels.Define(name, inputs, nil)
	}
	if err == nil {
		p.members[name] = m
	}
	return err
}
