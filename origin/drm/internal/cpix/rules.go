package cpix

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
)

// A rule says which tracks a key is for.
type rule struct {
	name                 string // the intended track type
	video, audio         bool
	minPixels, maxPixels int // of the video; 0: no bound
}

// rules are those of each set of tracks.
var rules = [...]rule{
	contentkey.All:   {name: "ALL", video: true, audio: true},
	contentkey.Audio: {name: "AUDIO", audio: true},
	contentkey.Video: {name: "VIDEO", video: true},
	contentkey.SD:    {name: "SD", video: true, maxPixels: media.MaxSDPixels},
	contentkey.HD:    {name: "HD", video: true, minPixels: media.MaxSDPixels + 1, maxPixels: media.MaxHDPixels},
	contentkey.UHD:   {name: "UHD", video: true, minPixels: media.MaxHDPixels + 1},
}

// ruleOf returns the rule of a key with an ID that weir has proposed.
func ruleOf(id media.KeyID) rule { return rules[contentkey.TracksOf(id)] }

// filters returns the elements that state the rule.
func (r rule) filters() (text string) {
	bound := func(name string, pixels int) string {
		if pixels == 0 {
			return ""
		}
		return fmt.Sprintf(` %s="%d"`, name, pixels)
	}
	if r.video {
		text = "<cpix:VideoFilter" + bound("minPixels", r.minPixels) + bound("maxPixels", r.maxPixels) + "/>"
	}
	if r.audio {
		text += "<cpix:AudioFilter/>"
	}
	return text
}

// A usageRule is a rule as a response has it. Its numbers are texts, so that an odd one spoils only the rule.
type usageRule struct {
	KeyID   string `xml:"kid,attr"`
	Name    string `xml:"intendedTrackType,attr"`
	Periods []struct {
		ID string `xml:"periodId,attr"`
	} `xml:"KeyPeriodFilter"`
	Video *struct {
		Min string `xml:"minPixels,attr"`
		Max string `xml:"maxPixels,attr"`
	} `xml:"VideoFilter"`
	Audio *struct{} `xml:"AudioFilter"`
}

type keyPeriod struct {
	ID    string `xml:"id,attr"`
	Index string `xml:"index,attr"`
}

// is reports whether u states a rule. The filters decide only without a track type, which CPIX does not require.
func (u *usageRule) is(r rule) bool {
	if u.Name != "" {
		return strings.EqualFold(u.Name, r.name)
	}
	same := func(text string, pixels int) bool { return text == fmt.Sprint(pixels) || text == "" && pixels == 0 }
	if u.Video != nil && !(same(u.Video.Min, r.minPixels) && same(u.Video.Max, r.maxPixels)) {
		return false
	}
	return (u.Video != nil) == r.video && (u.Audio != nil) == r.audio
}

// isForOtherPeriods reports whether a rule is limited to key periods that the response lists with other indexes.
func (r *response) isForOtherPeriods(u *usageRule, index int64) bool {
	for _, filter := range u.Periods {
		i := slices.IndexFunc(r.Periods, func(p keyPeriod) bool { return p.ID == filter.ID })
		if i < 0 || r.Periods[i].Index == fmt.Sprint(index) {
			return false
		}
	}
	return len(u.Periods) > 0
}

// idFor returns the ID that the response gives to a key that was requested. SPEKE 2.0 lets a server replace the proposed
// one, and then only the usage rules tell its keys apart.
func (r *response) idFor(proposed media.KeyID, period int64) (media.KeyID, error) {
	if r.keyWith(proposed) != nil {
		return proposed, nil
	}
	var ids []string
	for i := range r.Rules {
		if u := &r.Rules[i]; u.is(ruleOf(proposed)) && !r.isForOtherPeriods(u, period) {
			ids = append(ids, strings.ToLower(u.KeyID))
		}
	}
	ids = slices.Compact(ids)
	switch {
	case len(ids) == 0:
		return proposed, errors.New("the response omits it, and has no usage rule for its tracks")
	case len(ids) > 1:
		return proposed, errors.New("the response has several keys for its tracks")
	}
	var id media.KeyID
	raw, _ := hex.DecodeString(strings.ReplaceAll(ids[0], "-", "")) // what is no ID does not come out the same
	copy(id[:], raw)
	if id.UUID() != ids[0] || id == (media.KeyID{}) {
		return proposed, errors.New("the kid of its usage rule is no key ID")
	}
	return id, nil
}
