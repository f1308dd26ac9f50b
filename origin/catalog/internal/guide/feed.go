package guide

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A feed is one version of a channel. The lists of iptv-org name it behind an @, as in One.ie@SD or Two.us@WestHD.
type feed struct {
	channel string // its key without the feed; "": the key is not of that kind
	name    string // without a quality; "": the main one
}

var (
	qualities = []string{"", "sd", "hd", "fhd", "uhd", "4k", "hevc"}
	feedName  = regexp.MustCompile(`^(.*?)(?:` + strings.Join(qualities[1:], "|") + `)?$`)
	delayed   = regexp.MustCompile(`^(.*)plus([1-9]|1\d|2[0-4])$`)
	// These air the programmes of the main feed at other times.
	otherTimes = regexp.MustCompile(`(?:plus|minus)\d+$|^(?:west|pacific|mountain|alaska|hawaii)$`)
)

func feedOf(key string) feed {
	channel, name, hasFeed := strings.Cut(key, "@")
	if !hasFeed && !isWorldwide(key) || hasFeed && strings.Contains(name, ".") { // 101@epg.example names no feed
		return feed{}
	}
	if m := feedName.FindStringSubmatch(name); m != nil {
		return feed{channel, m[1]}
	}
	return feed{}
}

// keys returns those that have the same programmes at the same times.
func (f feed) keys() (all []string) {
	if f.channel == "" {
		return nil
	}
	for _, quality := range qualities {
		all = append(all, strings.TrimSuffix(f.channel+"@"+f.name+quality, "@"))
	}
	if f.name == "east" { // an EPG with one feed of an American channel has that
		all = append(all, f.channel)
	}
	return all
}

// parent returns the feed that a "+1" feed repeats, and how much later it does. That is 0 for any other feed.
func (f feed) parent() (_ feed, later time.Duration) {
	m := delayed.FindStringSubmatch(f.name)
	if m == nil || strings.HasSuffix(f.channel, ".ru") { // there it names a zone: Mir.ru@Plus2 is for Yekaterinburg
		return feed{}, 0
	}
	hours, _ := strconv.Atoi(m[2]) // they are digits
	return feed{f.channel, m[1]}, time.Duration(hours) * time.Hour
}

// qualify adds the feed to the names that lack it if its times differ, so that they do not lead to the main feed.
func (f feed) qualify(names []string) {
	mark := otherTimes.FindString(f.name)
	if mark == "" {
		return
	}
	for i, name := range names {
		if name != "" && !strings.Contains(spell(name).core, mark) {
			names[i] += " " + mark
		}
	}
}
