package devices

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// away is how long a publisher takes to reconnect.
const away = 2 * time.Second

// beginning is the second by which a viewer has to see and hear what starts. It leaves them two segments of a channel.
const beginning = 4

// A publisher reconnects. Later it dies, and a backup by UDP takes over. Viewers see and hear each of the three.
func TestAChannelPlaysAcrossAReconnectAndAFailover(t *testing.T) {
	udp := "udp://" + testport.Loopback(t, 1)()
	s := newStation(t, fmt.Sprintf("news: {input: [publish, %q]}", udp))
	publisher := tier.Launch(t, s.publisher(first, "news"))
	s.awaitWindow("news")
	reconnect := func() {
		publisher.Kill()
		time.Sleep(away)
		publisher = tier.Launch(t, s.publisher(second, "news"))
	}
	var ahead time.Duration // of the backup, when it is needed
	failOver := func() {
		start := time.Now()
		tier.Launch(t, third.encoder(true, "-f", "mpegts", udp+"?pkt_size=1316"))
		s.awaitStandby("news")
		publisher.Kill()
		ahead = time.Since(start)
	}
	watch(t, table, func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.awaitEvent()
		v.seesFrom(second, 0, beginning, "the publisher after the reconnect")
		v.awaitEvent()
		v.seesFrom(third, 0, int(ahead.Seconds())+1+beginning, "the backup")
	}, reconnect, failOver)
}

// A viewer has pasted index.m3u8 into a player that would be better off with another URL. It survives a reconnect too.
func TestPlainHLSPlaysAcrossAReconnect(t *testing.T) {
	s := newStation(t, "news: {input: [publish]}")
	publisher := tier.Launch(t, s.publisher(first, "news"))
	s.awaitWindow("news")
	reconnect := func() {
		publisher.Kill()
		time.Sleep(away)
		tier.Launch(t, s.publisher(second, "news"))
	}
	watch(t, onPlainHLS(), func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.awaitEvent()
		v.seesFrom(second, 0, beginning, "the publisher after the reconnect")
	}, reconnect)
}

// A viewer opens the simple MPD of a channel that has one segment, as that of a channel on demand has.
func TestTheSimpleMPDPlaysFromAChannelsFirstSeconds(t *testing.T) {
	s := newStation(t, "news: {input: [publish]}")
	var players []device
	for _, d := range table {
		if slices.Contains([]string{"mpv", "FFmpeg", "GStreamer playbin"}, d.name) {
			d.file = simple
			players = append(players, d)
		}
	}
	publish := func() {
		tier.Launch(t, s.publisher(first, "news"))
		s.awaitSegments("news", 1)
	}
	watch(t, players, func(v *viewer) {
		v.awaitEvent()
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.await("the channel's twentieth second", func(r record) bool { return r.since(20).untilItPlays(first) != nil })
		if seen := v.room.record().seconds(first); !slices.IsSorted(seen) {
			v.t.Errorf("the player has jumped back: %v", seen)
		}
	}, publish)
}

// A publisher is away for longer than a delta update reaches back. weir then lists all of the fill at once.
func TestAChannelPlaysAfterALongOutage(t *testing.T) {
	s := newStation(t, "news: {input: [publish]}")
	publisher := tier.Launch(t, s.publisher(first, "news"))
	s.awaitWindow("news")
	reconnect := func() {
		publisher.Kill()
		time.Sleep(18 * time.Second)
		tier.Launch(t, s.publisher(second, "news"))
	}
	watch(t, table, func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.awaitEvent()
		v.await("the publisher after the outage", func(r record) bool { return r.untilItPlays(second) != nil })
	}, reconnect)
}

// A publisher is away for longer than the window, which is short to save time. dash.js must not conclude that its
// clock is wrong.
func TestDashJSPlaysAfterAnOutageLongerThanTheWindow(t *testing.T) {
	s := newStation(t, "news: {input: [publish], window: 12s}")
	publisher := tier.Launch(t, s.publisher(first, "news"))
	s.awaitSegments("news", 3)
	reconnect := func() {
		publisher.Kill()
		time.Sleep(18 * time.Second)
		tier.Launch(t, s.publisher(second, "news"))
	}
	dashJS := slices.DeleteFunc(slices.Clone(table), func(d device) bool { return d.name != "dash.js" })
	watch(t, dashJS, func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.awaitEvent()
		v.await("the publisher after the outage", func(r record) bool { return r.untilItPlays(second) != nil })
	}, reconnect)
}

// A publisher manages only half of real time for a while, and so loses more than a window. Players that compute the live
// edge from their clock stall meanwhile, and then go on.
func TestDASHPlaysAfterItsPublisherWasSlow(t *testing.T) {
	const from, lost = 35, 40 // seconds of the source
	s := newStation(t, "news: {input: [publish]}")
	pace := fmt.Sprintf("setpts='(T+clip(T-%d,0,%d))/TB',realtime,setpts=N/25/TB", from, lost)
	tier.Launch(t, s.publisher(first, "news", "-vf", pace))
	recovered := time.Now().Add((from + 2*lost) * time.Second)
	s.awaitWindow("news")
	onDASH := slices.DeleteFunc(slices.Clone(table), func(d device) bool { return d.file != dash })
	watch(t, onDASH, func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the publisher")
		v.awaitEvent()
		v.await("the publisher at its full pace", func(r record) bool { return r.since(from+lost).untilItPlays(first) != nil })
	}, func() { time.Sleep(time.Until(recovered)) })
}

// A channel airs two videos by turns. Viewers join in either, and see the next two programmes from their beginning.
func TestAScheduleRunsIntoItsNextProgrammes(t *testing.T) {
	s := newStation(t, "")
	s.addVideo("sintel", first, 13)
	s.addVideo("spring", second, 11)
	s.run(s.Command("schedule", "set", "movies", "sintel", "spring"))
	watch(t, table, func(v *viewer) {
		v.open(s.url(v.t, title{channel: "movies"}, v.device))
		onAir, next := first, second
		v.await("a programme", func(r record) bool { return r.untilItPlays(first) != nil || r.untilItPlays(second) != nil })
		if v.room.record().untilItPlays(first) == nil {
			onAir, next = next, onAir
		}
		v.sees(onAir, "a programme")
		v.seesFrom(next, 0, beginning, "the next programme")
		v.seesFrom(onAir, 0, beginning, "the programme after that")
	})
}

// Viewers open a span within which the publisher has reconnected. They seek past that, and watch to the end.
func TestCatchUpSeeksAndEnds(t *testing.T) {
	const before, after = 36, 22 // the span's seconds of each publisher
	s := newStation(t, "news: {input: [publish]}")
	span := title{channel: "news", from: time.Now()}
	s.run(s.publisher(first, "news", "-t", fmt.Sprint(before)))
	time.Sleep(away)
	span.to = time.Now().Add(after * time.Second)
	s.run(s.publisher(second, "news", "-t", fmt.Sprint(after+6)))
	watch(t, table, func(v *viewer) {
		v.open(s.url(v.t, span, v.device))
		v.seesFrom(first, 0, beginning, "the span")
		v.seek(before + 10)
		// A player may count the pause, and may go to the key frame before or after.
		v.seesFrom(second, 2, 14, "what follows the seek")
		if slices.Contains(v.room.record().seconds(first), before-2) {
			v.t.Error("the player has not skipped anything")
		}
		v.seesTheEnd(second, after-beginning)
	})
}

// Viewers have started over, and their line is down for longer than the skip boundary. They then play on through what
// was listed meanwhile.
func TestAStartOverPlaysOnAfterTheLineWasDown(t *testing.T) {
	s := newStation(t, "news: {input: [publish]}")
	started := time.Now()
	tier.Launch(t, s.publisher(first, "news"))
	s.awaitWindow("news")
	programme := title{channel: "news", from: time.Now().Add(-20 * time.Second)}
	time.Sleep(50 * time.Second) // a shorter playlist has no delta updates
	onHLS := slices.DeleteFunc(slices.Clone(table), func(d device) bool { return d.file != hls })
	watch(t, onHLS, func(v *viewer) {
		v.open(s.url(v.t, programme, v.device))
		v.sees(first, "the programme")
		v.seek(55)
		v.await("the latest part of the programme", func(r record) bool { return r.since(55).untilItPlays(first) != nil })
		browser := v.player.(*page)
		browser.setOffline(true)
		time.Sleep(30 * time.Second)
		browser.setOffline(false)
		back := int(time.Since(started).Seconds())
		v.await("what aired after the line was back", func(r record) bool { return r.since(back).untilItPlays(first) != nil })
	})
}

// length is that of a video in seconds. It ends within its third segment.
const length = 15

// watchVideo has the viewer watch a video from its beginning to its last second.
func (v *viewer) watchVideo(url string) {
	v.t.Helper()
	v.open(url)
	v.seesFrom(first, 0, beginning, "the video")
	v.seesTheEnd(first, length-1)
}

func TestAVideoPlaysToItsEnd(t *testing.T) {
	s := newStation(t, "")
	s.addVideo("sintel", first, length)
	watch(t, table, func(v *viewer) { v.watchVideo(s.url(v.t, title{video: "sintel"}, v.device)) })
}

// schemes returns those of the table. The encrypted titles are named after them.
func schemes() (all []string) {
	for _, d := range table {
		all = append(all, d.scheme)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Players find the key by themselves, with the viewer's link.
func TestAnEncryptedVideoPlaysToItsEnd(t *testing.T) {
	s := newStation(t, "")
	for _, scheme := range schemes() {
		s.addVideo(scheme, first, length, "--encryption", scheme)
	}
	watch(t, table, func(v *viewer) { v.watchVideo(s.url(v.t, title{video: v.device.scheme}, v.device)) })
}

// A player may start an encrypted channel and then lose its audio, so viewers watch twice as long as elsewhere.
func TestAnEncryptedChannelPlays(t *testing.T) {
	s := newStation(t, "")
	for _, scheme := range schemes() {
		s.run(s.Command("channel", "add", scheme, "--input", "publish", "--encryption", scheme))
		tier.Launch(t, s.publisher(first, scheme))
	}
	for _, scheme := range schemes() {
		s.awaitWindow(scheme)
	}
	watch(t, table, func(v *viewer) {
		v.open(s.url(v.t, title{channel: v.device.scheme}, v.device))
		v.sees(first, "the channel")
		v.sees(first, "more of the channel")
	})
}

// In fragmented MP4, VLC and inputstream.adaptive need a clear init segment, and VLC can lose audio with small segments.
func TestAES128PlaysAtThePlainURL(t *testing.T) {
	s := newStation(t, "news: {input: [publish], encryption: aes-128}")
	tier.Launch(t, s.publisher(first, "news", "-b:a", "48k"))
	s.awaitWindow("news")
	watch(t, onPlainHLS(), func(v *viewer) {
		v.open(s.url(v.t, title{channel: "news"}, v.device))
		v.sees(first, "the channel")
		v.sees(first, "more of the channel")
	})
}
