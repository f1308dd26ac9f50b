package catalog

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

// quarterWithEPG returns channels of which every fourth has three days of programmes, those for its catch-up.
func quarterWithEPG(n int) (c Contents) {
	for i := range n {
		channel := Channel{Name: fmt.Sprint("c", i)}
		if i%4 == 0 {
			channel.CatchUp = day
		}
		c.Channels = append(c.Channels, channel)
	}
	c.Films = []Film{{Name: "heat"}}
	return c
}

// setsChannels returns a function that adds, replaces or removes (nil) one channel.
func (r *rig) setsChannels() func(name string, c *Channel) {
	var changed map[string]*Channel
	r.opts.Changes = func() map[string]*Channel {
		defer func() { changed = nil }()
		return changed
	}
	return func(name string, c *Channel) {
		changed = map[string]*Channel{name: c}
		r.view()
	}
}

// filed returns what the sources have for an ID.
func (r *rig) filed(id string) *guide.Channel {
	return r.view().guide.Find(guide.Query{ID: id, Chosen: true}).Channel
}

// describeCensus returns all that operators and the sources learn from it.
func describeCensus(s *census) string {
	return fmt.Sprint(s.listed, s.withoutEPG, s.guideEnd(), s.warningOfIDs(), s.wanted)
}

// Whichever changes came before, apps and edges get the bytes and the tag that an origin has which has just started.
func TestTheEPGAndTheCensusAfterChangesAreThoseOfANewOrigin(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		const channels, stations = 400, 40
		random, c, xmltv := rand.New(rand.NewPCG(5, 6)), Contents{Films: []Film{{Name: "heat"}}}, "<tv>"
		for i := range channels {
			c.Channels = append(c.Channels, Channel{Name: fmt.Sprint("c", i)})
		}
		for i := range stations {
			xmltv += fmt.Sprintf(`<programme channel="c%d" start="%s" stop="%s"><title>Show %[1]d</title></programme>`,
				i, at(0).Format(xmltvTime), at(30+10*i).Format(xmltvTime))
		}
		schedule := []func(from, to time.Time) []Programme{source(Programme{Film: "heat", Start: at(0), End: at(900)})}
		c.Channels[channels-1].Programmes, c.Guides = schedule, []string{filepath.Join(t.TempDir(), "guide.xml")}
		r := newRig(t, c)
		r.must(os.WriteFile(c.Guides[0], []byte(xmltv+"</tv>"), 0o600))
		partners := filepath.Join(t.TempDir(), "partner.xml") // its texts have the same places in the spool
		r.must(os.WriteFile(partners, []byte(strings.ReplaceAll(xmltv, "Show", "Quiz")+"</tv>"), 0o600))
		r.change(func(c *Contents) {
			c.Guides, c.GuideOwners = append(c.Guides, partners), map[string]GuideOwners{partners: {Lists: []string{"p1"}}}
		})
		set, counted := r.setsChannels(), &census{}
		change := func() {
			name, n := fmt.Sprint("c", random.IntN(channels+20)), random.IntN(2*stations)
			edit := func(e Edit) { _ = r.EditVersion(KindChannel, name, "", e) } // the channel may be gone
			switch random.IntN(15) {
			case 0:
				set(name, nil)
			case 1:
				set(name, &Channel{Name: name, CatchUp: time.Duration(n) * time.Hour, Listing: Listing{GuideID: fmt.Sprint("c", n)}})
			case 2:
				set(name, &Channel{Name: name, Programmes: schedule})
			case 3:
				edit(Edit{Title: new(fmt.Sprint("Title ", n))})
			case 4:
				edit(Edit{Hidden: new(n%2 == 0)})
			case 5:
				edit(Edit{Number: new(firstSpare + 5*n)}) // another channel has that
			case 6:
				edit(Edit{GuideID: new(fmt.Sprint("c", n))})
			case 7:
				_ = r.SetProgrammes(name, []Programme{programme("Final", 5*n, 5*n+60)}) // likewise
			case 8:
				r.must(r.EditVersion(KindFilm, "heat", "", Edit{Title: new(fmt.Sprint("Heat ", n))}))
			case 9:
				time.Sleep(time.Duration(n) * time.Minute)
			case 10:
				set(fmt.Sprint("c", n), nil)
			case 11, 12, 13:
				name = fmt.Sprint("c", n%4*(stations/2))
				set(name, &Channel{Name: name, List: PartnerList{fmt.Sprint("p", n%3), 1 + n%3}})
			default:
				edit(Edit{Description: new(fmt.Sprint(n))})
			}
		}
		forms := func(e *epg) string {
			text, err := e.current(t.Context(), r.listedView(), time.Now())
			r.must(err)
			all, err := io.ReadAll(io.MultiReader(io.NewSectionReader(text.plain(), 0, text.size), io.NewSectionReader(text.gzipped(), 0, 1<<30)))
			r.must(err)
			outline, _ := text.outline()
			return string(all) + text.hash + string(outline)
		}
		for round := range 60 {
			wanted := maps.Clone(counted.wanted)
			for range 1 + random.IntN(2) {
				change()
			}
			r.followGuides(t.Context(), counted)
			var anew census
			anew.update(r.view(), time.Now())
			if describeCensus(counted) != describeCensus(&anew) {
				t.Fatalf("round %d: the census differs", round)
			}
			for i := range stations {
				key := fmt.Sprint("c", i)
				if wanted[key] == 0 && anew.wanted[key] > 0 && r.filed(key).Ends().IsZero() {
					t.Fatalf("round %d: the source has %s, which is not read", round, key)
				}
			}
			var want strings.Builder
			r.must(r.listedView().xmltv(t.Context(), &want, time.Now().Truncate(time.Hour), true))
			got := forms(&r.epg)
			if !strings.HasPrefix(got, want.String()) || got != forms(&epg{seed: r.epg.seed, count: func(_, _ int64) {}}) {
				t.Fatalf("round %d: the EPG differs", round)
			}
		}
	})
}

// A channel that is added gets the programmes which the last reading of a source has left out.
func TestASourceIsReadAgainForANewChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		c.Guides = []string{filepath.Join(t.TempDir(), "guide.xml")}
		r := newRig(t, c)
		r.must(os.WriteFile(c.Guides[0], []byte(`<tv><programme channel="news" start="200001010000" stop="200001010100"><title>Today</title></programme>
			<programme channel="sport" start="200001010000" stop="200001010100"><title>Final</title></programme></tv>`), 0o600))
		set, counted := r.setsChannels(), &census{}
		for _, name := range []string{"a", "b", "c", "sport"} {
			before := r.view().guide
			set(name, &Channel{Name: name})
			r.followGuides(t.Context(), counted)
			same(t, r.view().guide != before, name == "a" || name == "sport")
		}
	})
}

// So does one that is added while catalog.guide is missing by mistake.
func TestASourceIsReadAgainForAChannelThatCameInItsAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, file := news(), filepath.Join(t.TempDir(), "guide.xml")
		r := newRig(t, c)
		r.must(os.WriteFile(file, []byte(`<tv><programme channel="news" start="200001010000" stop="200001010100"><title>Today</title></programme>
			<programme channel="sport" start="200001010000" stop="200001010100"><title>Final</title></programme></tv>`), 0o600))
		counted := &census{}
		follow := func(channels []Channel, guides ...string) {
			r.change(func(c *Contents) { c.Channels, c.Guides = channels, guides })
			r.followGuides(t.Context(), counted)
			r.followGuides(t.Context(), counted)
		}
		more := append(c.Channels, Channel{Name: "sport"})
		follow(c.Channels, file)
		follow(more)
		follow(more, file)
		same(t, r.filed("sport").Ends().IsZero(), false)
	})
}

// An operator who edits one of a partner's many channels does not keep the origin busy.
func TestOneChangeCostsTheEPGTheSameHoweverManyChannelsItHas(t *testing.T) {
	tier.LongIfRaced(t)
	allocations := func(channels int) (n uint64) {
		synctest.Test(t, func(t *testing.T) {
			c := Contents{Films: []Film{{Name: "heat"}}}
			for i := range channels {
				c.Channels = append(c.Channels, Channel{Name: fmt.Sprint("c", i), Listing: Listing{Number: i + 1},
					Programmes: []func(from, to time.Time) []Programme{source(programme("Show", 0, 60))}})
			}
			r := newRig(t, c)
			set, counted := r.setsChannels(), &census{}
			follow := func() {
				v := r.view().withChannels()
				v.tunerNumbers()
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				counted.update(v, time.Now())
				text, err := r.epg.current(t.Context(), v, time.Now())
				r.must(err)
				text.outline()
				runtime.ReadMemStats(&after)
				n += after.Mallocs - before.Mallocs
			}
			follow()
			n = 0
			r.must(r.EditVersion(KindChannel, "c1", "", Edit{Title: new("Renamed")}))
			follow()
			set("c2", nil)
			follow()
			set("c2", &c.Channels[2])
			follow()
			r.must(r.EditVersion(KindFilm, "heat", "", Edit{Title: new("Heat")}))
			follow()
		})
		return n
	}
	if few, many := allocations(1000), allocations(6000); many > few+2500 {
		t.Errorf("four changes take %d allocations among 1,000 channels, and %d among 6,000", few, many)
	}
}

// An edge whose cache has an outline from before the last changes still finds the channels' lines, and need not read all.
func TestTheSectionsOfARecentOutlineAreServed(t *testing.T) {
	r := newRig(t, news())
	r.get(lineup.OutlinePath)
	path := r.epg.last.Load().sections[0].lines.path
	_, before := r.get(path)
	for _, title := range []string{"One", "Two"} {
		r.must(r.EditVersion(KindChannel, "news", "", Edit{Title: &title}))
		resp, after := r.get(path)
		same(t, resp.Status, 200)
		same(t, after, before)
	}
}

// BenchmarkEPGAfterAChange renews the census, the EPG and its outline after one edit among 20,000 channels.
func BenchmarkEPGAfterAChange(b *testing.B) {
	r := newRig(b, quarterWithEPG(20_000))
	r.running.Store(true)
	counted, turn := &census{}, 0
	follow := func() {
		r.followGuides(b.Context(), counted)
		r.epg.last.Load().outline()
	}
	r.get(lineup.OutlinePath)
	follow()
	run := func(kind Kind, name func() string) {
		b.Run(string(kind), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				turn++
				r.must(r.EditVersion(kind, name(), "", Edit{Title: new(fmt.Sprint("Title ", time.Duration(turn)))}))
				r.view().withChannels().tunerNumbers()
				b.StartTimer()
				follow()
			}
		})
	}
	run(KindChannel, func() string { return fmt.Sprint("c", turn*148%20_000) })
	run(KindFilm, func() string { return "heat" })
}
