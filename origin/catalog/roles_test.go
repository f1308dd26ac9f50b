package catalog

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// twoPartners returns a running catalogue whose channels night and kids are 101 in the EPGs of their lists.
func twoPartners(t *testing.T) *rig {
	c := Contents{GuideOwners: map[string]GuideOwners{}, Channels: []Channel{
		{Name: "night", List: PartnerList{"a", 1}, Keeps: day}, {Name: "kids", List: PartnerList{"b", 2}, Keeps: day}}}
	shows := map[string]string{"a": "<title>Late</title><rating><value>18</value></rating>", "b": "<title>Toon</title>"}
	for _, list := range []string{"a", "b"} {
		file := filepath.Join(t.TempDir(), "guide.xml")
		c.Guides, c.GuideOwners[file] = append(c.Guides, file), GuideOwners{Lists: []string{list}}
		text := `<tv><programme channel="101" start="200001010100" stop="200001010200">` + shows[list] + "</programme></tv>"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := newRig(t, c)
	r.imports("night", Edit{GuideID: new("101")})
	r.imports("kids", Edit{GuideID: new("101")})
	r.run()
	time.Sleep(3 * time.Second)
	return r
}

// aired returns the ID of each channel, its programmes in guide.xml, and how many periods have an age limit.
func (r *rig) aired() string {
	_, epg := r.get(guidePath)
	return r.eachChannel(func(e *lineup.Entry) string {
		text := e.GuideID + "="
		for line := range strings.Lines(epg) {
			if p, ok := lineup.ProgrammeIn([]byte(line)); ok && strings.Contains(line, `channel="`+e.GuideID+`"`) {
				text += p.Title + p.Start.Format("@15:04")
			}
		}
		return fmt.Sprint(text, "/", len(e.Stricter))
	})
}

// The children's channel gets neither the programmes nor the age ratings of another partner's 101, and takes no ID from it.
func TestTwoPartnersWithOneEPGIDStayApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := twoPartners(t)
		const want = "kids.weir=Toon@01:00/0 101=Late@01:00/1"
		same(t, r.aired(), want)
		_, err := r.Record(t.Context(), RecordRequest{Channel: "kids", Title: "Late"})
		same(t, strings.Contains(fmt.Sprint(err), "has no programme"), true)

		r.stop()
		r.open() // no source is read
		r.guides.Restore(t.Context())
		same(t, r.aired(), want)

		r.must(r.EditVersion(KindChannel, "kids", "", Edit{GuideID: new("a/101")}))
		same(t, r.aired(), "a/101=Late@01:00/1 101=Late@01:00/1")
	})
}

// A shift holds at once and for one source, adds to a channel's, and is reported if it names nothing.
func TestASourceIsShifted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := twoPartners(t)
		f := func(shifts map[string]time.Duration, want string, warnings int) {
			t.Helper()
			r.change(func(c *Contents) { c.GuideShifts = shifts })
			same(t, r.aired(), want)
			same(t, len(r.Warnings()), warnings)
		}
		f(map[string]time.Duration{"b": 2 * time.Hour}, "kids.weir=Toon@03:00/0 101=Late@01:00/1", 0)
		time.Sleep(2 * time.Second)
		same(t, r.Guides()[1].Shift.Duration(), 2*time.Hour)
		r.must(r.EditVersion(KindChannel, "kids", "", Edit{GuideShift: new(api.Seconds(time.Hour))}))
		f(map[string]time.Duration{"b": 2 * time.Hour, "a": time.Hour, r.contents.Guides[0]: -30 * time.Minute}, "kids.weir=Toon@04:00/0 101=Late@00:30/1", 0)
		f(map[string]time.Duration{"c": time.Hour}, "kids.weir=Toon@02:00/0 101=Late@01:00/1", 1)
	})
	const source = "http://epg.example:8080/xmltv.php?password=secret"
	for _, name := range []string{"epg.example", "epg.example:8080", "http://epg.example:8080/xmltv.php?***"} {
		roles := newGuideRoles(&Contents{Guide: source, GuideShifts: map[string]time.Duration{name: time.Hour}})
		same(t, roles.bySource[source].Shift, time.Hour)
		shown, _, _ := ParseGuide(name) // else the config refuses it
		same(t, shown, name)
	}
}

// An encoding reaches its source, and both a guess and an item that names nothing are reported.
func TestASourceIsGivenAnEncoding(t *testing.T) {
	const source = "http://epg.example/xmltv.php?password=secret"
	roles := newGuideRoles(&Contents{Guide: source, GuideEncodings: map[string]string{"epg.example": "gbk", "other": "big5"}})
	same(t, roles.bySource[source].Encoding, "gbk")
	all := append(roles.warnings(), guessWarnings([]GuideStatus{{Source: "a"}, {Source: "b", Guess: api.Guess{Encoding: "gbk", Line: 7}}})...)
	same(t, len(all), 2)
	same(t, string(all[0].Code)+" "+all[0].Subject, "epg_encoding_unused other")
	same(t, all[1].Text, "catalog.guide b: line 7 is not UTF-8, and weir assumes gbk for all such lines: "+
		"check the titles, and confirm or correct that in catalog.guide_encodings")
}

// Plex lists a partner's channel that has no EPG. Nobody else sees a programme there, or can record one.
func TestAPartnersChannelWithoutAnEPGHasPlaceholders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := twoPartners(t)
		placeholders := func() string {
			_, epg := r.get(guidePath)
			all := slices.DeleteFunc(slices.Collect(strings.Lines(epg)), func(line string) bool {
				return !strings.Contains(line, `channel="kids.weir"><title>kids</title>`+lineup.PlaceholderComment)
			})
			return strings.Join(all, "")
		}
		same(t, placeholders(), "")
		time.Sleep(2 * time.Hour)
		first := placeholders()
		same(t, strings.Count(first, "<programme"), 3)
		same(t, strings.HasPrefix(first, `<programme start="20000101020000 +0000" stop="20000102000000 +0000"`), true)
		time.Sleep(time.Hour)
		same(t, placeholders(), first)
		same(t, r.aired(), "kids.weir=Toon@01:00/0 101=Late@01:00/1")
		_, forXtream := r.get(lineup.GuideDir + "kids.json")
		same(t, strings.Count(forXtream, `"title"`), 1)
		same(t, r.Overview().Match("kids").Missing, true)
		_, err := r.Record(t.Context(), RecordRequest{Channel: "kids", Title: "kids"})
		same(t, strings.Contains(fmt.Sprint(err), "has no programme"), true)
	})
}

// The EPG of a list with thousands of channels stays small.
func TestManyChannelsHaveNoPlaceholders(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		c := Contents{Channels: []Channel{{Name: "listed", List: PartnerList{"a", 1}}}}
		for i := range maxWithPlaceholders - 1 {
			c.Channels = append(c.Channels, Channel{Name: fmt.Sprint("c", i)})
		}
		r := newRig(t, c)
		set := r.setsChannels()
		has := func(want int) {
			t.Helper()
			_, epg := r.get(guidePath)
			same(t, strings.Count(epg, lineup.PlaceholderComment), want)
			same(t, strings.Contains(epg, `stop="20000104000000 +0000"`), want > 0)
		}
		has(3)
		set("more", &Channel{Name: "more"})
		has(0)
		set("more", nil)
		has(3)
	})
}
