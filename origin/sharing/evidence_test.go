package sharing

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
)

// activityOf reads lines of a device, a title, an address, a country or -, a beginning and an end. The title ! is a refusal
// for too many streams.
func activityOf(lines string) (a profile.Activity) {
	milli := func(text string) int64 { return 1e12 + must(time.ParseDuration(text)).Milliseconds() }
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		f := strings.Fields(line)
		e := profile.Event{Topic: profile.Topic{Device: f[0], Title: f[1]}, At: milli(f[4]), Until: milli(f[5])}
		if f[1] == "!" {
			e.Kind, e.Reason, e.Count = profile.Refused, tooManyStreams, 50
		} else {
			e.Place = profile.PlaceOf(testKeys, "7 ann", netip.MustParseAddr(f[2]), f[3])
		}
		a = append(a, e)
	}
	return a.Merge(nil)
}

func TestAHouseholdIsNotListed(t *testing.T) {
	for name, lines := range map[string]string{
		"two devices": `
			tv news 192.0.2.7 BR 0h 3h
			box sport 192.0.2.7 BR 0h 3h`,
		"IPv4 and IPv6": `
			tv news 192.0.2.7 BR 0h 3h
			box sport 2001:db8::1 BR 0h 3h`,
		"a phone at home and away": `
			tv news 192.0.2.7 BR 0h 3h
			phone sport 192.0.2.7 BR 0h 1h
			phone sport 198.51.100.1 BR 2h 2h30m`,
		"a traveller": `
			phone news 192.0.2.7 BR 0h 1h
			tv news 192.0.2.7 BR 24h 28h
			phone sport 203.0.113.7 NZ 24h 28h`,
		"a handover to roaming": `
			phone news 203.0.113.7 NZ 0h 30m30s
			phone news 198.51.100.1 BR 30m 1h`,
		"a NAT in one range": `
			tv news 100.64.1.1 BR 0h 3h
			tv news 100.64.2.1 BR 20m 2h
			tv news 100.64.3.1 BR 40m 3h
			tv news 100.64.4.1 BR 1h 3h`,
		"a NAT in two": `
			tv news 100.64.1.1 BR 0h 3h
			tv news 100.65.2.1 BR 1m 3h`,
		"a television that is left on": `
			tv news 192.0.2.7 BR 0h 300h
			box sport 192.0.2.7 BR 10h 20h`,
	} {
		if e := Examine(activityOf(lines)); e.weight.score(0) != 0 {
			t.Error(name, e.weight, e.sentences(0))
		}
	}
}

func TestTheEvidenceIsInPlainWords(t *testing.T) {
	f := func(lines string, limit, score int, want string) {
		t.Helper()
		e := Examine(activityOf(lines))
		if a := e.describe(api.SharedAccount{Streams: limit}); strings.Join(a.Evidence, "\n") != want || a.Score != score {
			t.Errorf("%d:\n%s", a.Score, strings.Join(a.Evidence, "\n"))
		}
	}
	f(`	tv news 192.0.2.7 BR 0s 15s
		tv news 203.0.113.7 NZ 1ms 15.001s`, 0, 1,
		`It played on 2 networks at the same time, for 14 seconds in all. 2 of them look like separate homes.
It played in 2 countries at the same time (BR, NZ), for 14 seconds in all.`)
	const friends = `
		tv news 192.0.2.7 - 0h 3h
		tv sport 198.51.100.7 - 0h 3h
		box news 203.0.113.7 - 1h 3h`
	const aboutFriends = "It played on up to 3 networks at the same time, for 3 hours in all. 3 of them look like separate homes."
	f(friends, 3, 4, aboutFriends)
	f(friends, 9, 2, aboutFriends+"\nIts limit of 9 streams lowers the score.")
	f(`	tv ! - - 0m 1m
		box ! - - 2m 3m
		tv ! - - 1h 1h`, 1, 1, "It was refused for too many streams on 2 occasions (150 requests).")
	f(`	tv news 192.0.2.7 - 0h 2h0m10s
		box news 203.0.113.7 - 2h 4h
		tv ! - - 2h0m10s 2h1m`, 1, 1,
		`It played on 2 networks at the same time, for 10 seconds in all. 2 of them look like separate homes.
It was refused for too many streams on 1 occasion (50 requests), 1 time while separate homes played.`)
	f(`	ffmpeg a 192.0.2.7 - 0h 100h
		ffmpeg b 192.0.2.7 - 0h 100h
		ffmpeg c 192.0.2.7 - 0h 15h
		ffmpeg c 192.0.2.7 - 15h1m 30h`, 0, 41, "It played up to 3 titles at once around the clock, for 4 days.")
}

// daily repeats lines for so many days. Each has a beginning and an end in hours, and D in it stands for the day.
func daily(days int, lines string) (all string) {
	for d := range days {
		for line := range strings.Lines(strings.TrimSpace(lines)) {
			f := strings.Fields(strings.ReplaceAll(line, "D", fmt.Sprint(d)))
			all += fmt.Sprintf("\n%s %dh%s %[2]dh%[4]s", strings.Join(f[:4], " "), 24*d, f[4], f[5])
		}
	}
	return all
}

func TestHomesCountThatComeBackDayAfterDay(t *testing.T) {
	f := func(name, lines string, residents int, isLikely bool) {
		t.Helper()
		e := Examine(activityOf(lines))
		a := e.describe(api.SharedAccount{})
		isTold := slices.Contains(a.Evidence, fmt.Sprintf("About %d separate homes use it day after day.", residents))
		if e.Residents != residents || a.Likely != isLikely || isTold != (residents > 0) {
			t.Error(name, e.Residents, a.Score, a.Evidence)
		}
	}
	const friends = `
		tv news 192.0.2.7 - 0h 2h
		box news 198.51.100.7 - 3h 5h
		stick news 203.0.113.7 - 6h 8h
		app news 100.64.D.7 - 9h 11h`
	f("friends who never watch at once", daily(5, friends), 4, true)
	f("the same on one day", daily(1, friends), 0, false)
	const family = "tv news 192.0.2.7 - 0h 2h\nbox news 198.51.100.7 - 0h 2h\n"
	f("a second home", daily(5, family), 0, false)
	f("a third", daily(5, family+"app news 203.0.113.7 - 0h 2h"), 3, false)
	f("a phone's place of work", daily(5, family+"phone news 203.0.113.7 - 0h 1h\nphone news 100.64.D.7 - 5h 5h10m"), 0, false)
	f("televisions that take turns on a line with a new address each night", daily(7, "app news 192.0.2.7 - 0h 2h")+`
		tv news 100.64.1.7 - 0h 4h
		box news 100.64.2.7 - 24h 28h
		tv news 100.64.3.7 - 120h 124h
		box news 100.64.4.7 - 144h 148h`, 0, false)
	f("a traveller who returns to two hotels", daily(7, "tv news 192.0.2.7 - 0h 2h")+`
		phone news 198.51.100.7 - 0h 4h
		phone news 203.0.113.7 - 24h 28h
		phone news 198.51.100.7 - 120h 124h
		phone news 203.0.113.7 - 144h 148h`, 0, false)
	f("a visit does not part IPv6 from its line", daily(5, `
		phone news 198.51.100.7 - 0h 20m
		phone news 2001:db8::1 - 1h 2h
		tv news 2001:db8::1 - 2h 4h
		tv news 192.0.2.7 - 4h 6h
		box news 203.0.113.7 - 0h 2h`), 0, false)
}

func TestAListReadsFewRowsAndFollowsItsSubscribers(t *testing.T) {
	s := newService()
	weak := activityOf("tv ! - - 0m 1m\ntv news 192.0.2.7 - 0h 1h")
	strong := activityOf("a a 192.0.2.7 - 0h 99h\nb b 192.0.2.7 - 0h 99h\nc c 192.0.2.7 - 0h 99h")
	for _, name := range []string{"eve", "paid", "removed", "suspended"} {
		s.add(name, 0, strong)
	}
	for i := range 2 * maxRanked {
		s.add(fmt.Sprint("x", i), 0, weak)
	}
	s.accounts[idOf("paid")] = api.SharedAccount{Name: "paid", State: api.SubscriberActive, Streams: 30}
	s.accounts[idOf("suspended")] = api.SharedAccount{Name: "suspended", State: api.SubscriberSuspended}
	delete(s.accounts, idOf("removed"))
	list := s.list()
	if top := list.Accounts[:3]; top[0].Name != "eve" || !top[0].Likely || top[1].Name != "paid" || top[1].Likely || top[2].Score != 1 {
		t.Errorf("%+v", top)
	}
	if s.read != api.MaxSharedAccounts || len(s.ranking.weights) >= 2*maxRanked {
		t.Error(s.read, "rows were read, and the ranking has", len(s.ranking.weights))
	}
	s.add("located", 0, activityOf("tv news 192.0.2.7 BR 99h 100h"))
	if later := s.list(); fmt.Sprint(list.Warnings) != "["+warnCountries+"]" || later.Warnings != nil {
		t.Error(list.Warnings, later.Warnings)
	}
}

// BenchmarkExamine is what the ranking adds to the merge of a full row.
func BenchmarkExamine(b *testing.B) {
	a := &account{Rand: rand.New(rand.NewPCG(1, 1)), began: time.Now()}
	for range 2 {
		a.phones(a.home("DE"))
	}
	row := a.stored("7 ann", true)
	for b.Loop() {
		Examine(row)
	}
	b.ReportMetric(float64(len(row)), "events")
}
