package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/base/loop"
)

const newsFolder = "/live/news/240p/"

var segmentLines = regexp.MustCompile(`(?m)^[^#\s]\S+\.m4s$`)

// newestSegment returns the last one that the machine lists of the channel news.
func (m *member) newestSegment() (name, response string) {
	response = m.get("viewers", newsFolder+"steady.m3u8")
	if all := segmentLines.FindAllString(response, -1); len(all) > 0 {
		name = all[len(all)-1]
	}
	return name, response
}

// watchNews plays that channel, and fails the test if the machine refuses a connection or denies the channel. stop waits
// for one more segment.
func (m *member) watchNews() (stop func()) {
	m.serves(newsFolder+"steady.m3u8", ".m4s")
	ctx, cancel := context.WithCancel(m.Context())
	var viewer sync.WaitGroup
	m.Cleanup(viewer.Wait)
	viewer.Go(func() {
		last, at, longest := "", time.Now(), time.Duration(0)
		for range loop.Every(ctx, 100*time.Millisecond) {
			switch name, response := m.newestSegment(); {
			case strings.Contains(response, "connection refused"), strings.HasPrefix(response, "4"):
				m.Errorf("a viewer receives %.200s", response)
			case name == "":
				m.Logf("a viewer retries after %.200s", response)
			case name != last:
				last, at, longest = name, time.Now(), max(longest, time.Since(at))
			}
		}
		m.Logf("longest wait for a segment: %v", longest)
	})
	return func() {
		was, _ := m.newestSegment()
		m.until("a new segment", func() string {
			name, response := m.newestSegment()
			if name != "" && name != was {
				return "a new segment"
			}
			return response
		})
		cancel()
		viewer.Wait()
	}
}

func startWithNews(t *testing.T) *member {
	m := newMember(t).start("serve", "--public")
	m.do("channel", "add", "news", "--input", "test", "--ladder", "240p")
	return m
}

// Viewers of the only machine play on while it moves. A wrong database changes nothing.
func TestALoneServiceMovesIntoADatabase(t *testing.T) {
	tier.Long(t)
	pg, first := pgserver.Start(t), startWithNews(t)
	ann := first.subscribe("ann")
	encoder := newMember(t).start("join", first.invite("encoder"), "--name", "gpu1")
	encoder.do("channel", "add", "studio", "--input", "publish")
	first.refuses("postgres://", "store", "move", "--database", "db.example/weir")
	first.refuses("local file", "store", "move", "--database", strings.Split(pg.URL, "?")[0]+"?passfile="+first.state)
	pg.Stop()
	first.refuses("database", "store", "move", "--database", pg.URL)
	pg.Restart()

	stop := first.watchNews()
	first.do("store", "move", "--database", pg.URL+"\r\n")
	stop()
	first.says("gpu1", "fleet", "status")
	first.says("studio", "channel", "list")
	first.serves(ann, loggedIn)
	first.do("store", "move", "--database", pg.URL)
	first.refuses("uses another database", "store", "move", "--database", pg.NewDatabase())
	newMember(t).start("serve").refuses("another service", "store", "move", "--database", pg.URL)
}

// One command on one origin moves both, and a third origin then has all that they had.
func TestAPairMovesIntoADatabaseAndTakesAThirdOrigin(t *testing.T) {
	tier.Long(t)
	pg, first := pgserver.Start(t), startWithNews(t)
	ann := first.subscribe("ann")
	stopFirst := first.watchNews()
	second := newMember(t).start("join", first.invite("origin"), "--name", "origin2")
	first.until("in_sync", func() string { return first.get("admin", "/-/ready") })
	second.until("in_sync", func() string { return second.get("admin", "/-/ready") })
	second.kill()
	first.refuses("the other origin has to move too", "store", "move", "--database", pg.URL)
	second.start("serve")
	first.until("in_sync", func() string { return first.get("admin", "/-/ready") })

	stopSecond := second.watchNews()
	first.do("store", "move", "--database", pg.URL)
	third := newMember(t).start("join", second.invite("origin"), "--name", "origin3")
	stopFirst()
	stopSecond()
	third.serves(ann, loggedIn)
	third.serves(newsFolder+"steady.m3u8", ".m4s")
	first.says("No conflicts", "store", "conflicts")
	first.says("3 of 3 nodes alive", "status")

	stopFirst = first.watchNews()
	first.says("has left", "leave", "origin2")
	second.exitsAsLeft()
	stopFirst()
	first.says("2 of 2 nodes alive", "status")

	first.until("false", func() string { return fmt.Sprint(strings.Contains(first.get("admin", "/-/ready"), `"peer"`)) })
	first.do("channel", "add", "final", "--input", "publish", "--pair")
	first.says("the only origin of its pair", "status")
	stopFirst = first.watchNews()
	fourth := newMember(t).start("join", third.invite("origin"), "--name", "origin4")
	fourth.until("in_sync", func() string { return fourth.get("admin", "/-/ready") })
	first.until("false", func() string { return fmt.Sprint(strings.Contains(first.get("admin", "/-/ready"), "only origin")) })
	stopFirst()
}

// The database's machine is lost together with an origin. One command lets the operator make changes again.
func TestAnEmptyDatabaseReplacesALostOne(t *testing.T) {
	tier.Long(t)
	lost, pg := pgserver.Start(t), pgserver.Start(t)
	first := newMember(t).start("serve")
	ann := first.subscribe("ann")
	first.do("store", "move", "--database", lost.URL)
	second := newMember(t).start("join", first.invite("origin"), "--name", "origin2")
	third := newMember(t).start("join", first.invite("origin"), "--name", "origin3")
	third.kill()
	lost.Stop()

	first.says("not the viewers' profiles", "store", "move", "--database", pg.URL)
	second.until("false", func() string {
		return fmt.Sprint(strings.Contains(second.get("admin", "/-/ready"), "local copy, and refuses"))
	})
	second.serves(first.subscribe("bob"), loggedIn)
	third.start("serve").serves(second.subscribe("cy"), loggedIn)
	third.serves(ann, loggedIn)
	first.says("3 of 3 nodes alive", "status")
}
