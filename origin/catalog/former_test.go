package catalog

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A soldMatch is a match whose audience the test decides. It notes what is admitted and cut again in cuts.
type soldMatch struct {
	*match
	audience Audience
}

func newSoldMatch(t *testing.T) *soldMatch {
	m := &soldMatch{match: newMatch(t), audience: Audience{Packages: []string{"final"}, Countries: []string{"DE"}}}
	m.stop()
	m.opts.AudienceOf = func(context.Context, string) (Audience, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.audience, nil
	}
	m.opts.Admit = func(_ context.Context, _ string, a Audience) error {
		m.change(func(*Contents) { m.cuts = append(m.cuts, fmt.Sprint(a)) })
		return nil
	}
	m.opts.CutAgain = func(ctx context.Context, name, channel string, start, end time.Time) error {
		m.change(func(c *Contents) { c.Films = nil })
		return m.cut(ctx, name, channel, start, end)
	}
	m.recorder.opts = m.opts
	m.run()
	return m
}

func (m *soldMatch) pins(want Pin) {
	m.Helper()
	got := m.Pins([]string{"news"})["news"]
	if !got.From.Equal(want.From) || !got.Held.Equal(want.Held) {
		m.Errorf("at %v the pin is %+v, want %+v", time.Now(), got, want)
	}
}

// The channel is prepared for next week in one step. Those who bought the last match keep it, and nobody else gets it.
func TestNewTimesKeepTheFormerReplayForItsViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.must(m.EditVersion(KindChannel, "news", "", Edit{Tags: &[]string{"Cup"}}))
		m.change(func(c *Contents) {
			c.Channels = []Channel{c.Channels[0]}
			c.Channels[0].AgeRating = "16"
		})
		m.pins(Pin{})
		m.publish(61, false)
		m.pins(Pin{From: at(60)})
		m.publish(70, true)

		m.must(m.EditVersion(KindChannel, "news", "", Edit{Title: new("Next"), Tags: &[]string{"League"}}))
		m.change(func(c *Contents) {
			m.audience = Audience{Packages: []string{"next"}}
			c.Channels = []Channel{c.Channels[0]}
			c.Channels[0].AgeRating, c.Channels[0].Event = "", Event{Start: at(80), End: at(90)}
		})
		m.pins(Pin{From: at(60), Held: at(60)})
		time.Sleep(5 * time.Second)
		synctest.Wait()
		same(t, strings.Split(strings.Join(m.cuts, " "), " at ")[0], "{[final] [DE] false} 01:00-01:10")
		l, err := m.Listing(KindFilm, "news-replay-20000101-0100")
		m.must(err)
		same(t, fmt.Sprint(l.Title, l.Tags, l.AgeRating), "Final[Cup]16")
		m.pins(Pin{})

		m.publish(90, true)
		m.plan(Event{Start: at(82), End: at(90)}) // a correction of the same event
		time.Sleep(time.Minute)
		same(t, len(m.Recordings()), 1)
	})
}

func TestAReplayThatLacksSecondsOfItsBeginningIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.publish(61, false)
		m.publish(62, true)
		same(t, len(m.Warnings()), 0)
		m.change(func(*Contents) { m.since = m.since.Add(10 * time.Second) })
		time.Sleep(5 * time.Second)
		same(t, m.lineup().Channels[0].Event.NoReplay, true)
		same(t, strings.Contains(fmt.Sprint(m.Warnings()), "have lost their beginning, so apps no longer offer them: news"), true)
		m.pins(Pin{})
	})
}

func TestARecordingGetsTheExtraTimeAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.plan(Event{Start: at(1), End: at(5)})
		m.record(RecordRequest{Title: "Final", Name: "final", Before: 30 * time.Second})
		m.publish(2, false)
		m.pins(Pin{From: at(1).Add(-30 * time.Second), Held: at(1).Add(-30 * time.Second)})
		m.publish(5, true)
		m.plan(Event{Start: at(1), End: at(9)})
		m.publish(6, false)
		same(t, m.Recordings()[0].State, Pending)
		m.publish(9, true)
		m.hasCut("00:00-00:05 at 00:05:00", "00:00-00:09 at 00:09:00")
		same(t, m.Recordings()[0].State, Done)

		m.change(func(c *Contents) { c.Films = nil })
		same(t, len(m.Recordings()), 0)
	})
}

func TestARecordingIsNotCutAgainFromADeletedChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.plan(Event{Start: at(1), End: at(5)})
		m.record(RecordRequest{Title: "Final"})
		m.publish(5, true)
		m.plan(Event{Start: at(1), End: at(9)})
		m.publish(6, false)
		same(t, m.Recordings()[0].State, Pending)
		m.change(func(c *Contents) { c.Channels = nil })
		time.Sleep(time.Minute)
		m.hasCut("00:01-00:05 at 00:05:00")
		same(t, m.Recordings()[0].State, Done)
	})
}

func TestARecordingFollowsAPostponedEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.record(RecordRequest{Title: "Final"})
		m.plan(Event{Start: at(60), End: at(180), Stopped: true})
		same(t, m.Recordings()[0].Error, "its event is cancelled")
		const week = 7 * 24 * 60
		m.plan(Event{Start: at(week), End: at(week + 90)})
		same(t, m.Recordings()[0].Start, at(week))
	})
}

func TestARecordingDoesNotFollowTheTimesOfTheNextEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.plan(Event{Start: at(1), End: at(5)})
		m.record(RecordRequest{Title: "Final", Name: "final", After: 5 * time.Minute})
		m.publish(2, false)
		m.publish(5, true)
		m.plan(Event{Start: at(600), End: at(700)})
		for range 2 { // before and after the former event has become a recording
			same(t, m.Recordings()[0].Start, at(1))
			time.Sleep(5 * time.Second)
		}
	})
}

func TestARecordingStaysWithAPostponedEventOnceThatIsOnAir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.plan(Event{Start: at(1), End: at(5)})
		m.record(RecordRequest{Title: "Final", Name: "final", After: 5 * time.Minute})
		m.plan(Event{Start: at(41), End: at(45)})
		m.publish(42, false)
		m.publish(45, true)
		m.plan(Event{Start: at(600), End: at(700)})
		time.Sleep(6 * time.Minute)
		r := m.recorder.get("final").Recording
		same(t, fmt.Sprint(r.State, r.Start.UTC(), r.End.UTC()), fmt.Sprint(Done, at(41), at(45)))
	})
}

// The EPG learns only after the cut that the programme has overrun.
func TestARepeatedRequestRecordsTheRestOfAProgramme(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSoldMatch(t)
		m.plan(Event{})
		m.must(m.SetProgrammes("news", []Programme{programme("Talk", -10, -5)}))
		m.record(RecordRequest{Title: "Talk", Before: time.Minute})
		m.must(m.SetProgrammes("news", []Programme{programme("Talk", -10, 2)}))
		same(t, m.record(RecordRequest{Title: "Talk"}).State, Pending)
		time.Sleep(3 * time.Minute)
		m.hasCut("23:49-23:55 at 00:00:00", "23:49-00:02 at 00:02:00")
	})
}

func TestAnOverlappingProgrammeTrimsTheOther(t *testing.T) {
	r := newRig(t, news())
	now := time.Now().UTC().Truncate(time.Hour)
	add := func(title string, start, end time.Duration) {
		r.must(r.SetProgrammes("news", []Programme{{Title: title, Start: now.Add(start * time.Minute), End: now.Add(end * time.Minute)}}))
	}
	add("Race", 0, 240)
	add("News", 235, 300)
	add("Flash", 60, 65)
	add("News", 240, 290) // it has moved
	add("News", 290, 350)
	add("News", 240, 295) // it runs into the next
	all, err := r.Programmes("news", now, now.Add(6*time.Hour))
	r.must(err)
	var got []string
	for _, p := range all {
		got = append(got, fmt.Sprint(p.Title, " ", p.Start.Sub(now).Minutes(), p.End.Sub(now).Minutes()))
	}
	same(t, strings.Join(got, ", "), "Race 0 60, Flash 60 65, Race 65 235, News 240 295, News 295 350")
}
