package iptv

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// otherPrograms has the reasons for schemes that are not of a stream.
var otherPrograms = map[string]string{
	"plugin":    "it needs an add-on of Kodi (plugin://)",
	"acestream": "it needs Ace Stream (acestream://)",
	"sop":       "it needs SopCast (sop://)",
	"pipe":      "it runs a command (pipe://)",
	"ytdl":      "it needs yt-dlp (ytdl://)",
	"mms":       "weir does not read MMS",
	"mmsh":      "weir does not read MMS",
	"mmst":      "weir does not read MMS",
}

var (
	webPage = regexp.MustCompile(`^((www|m|player|geo|music)\.)?(youtube(-nocookie)?\.com|youtu\.be|twitch\.tv|dailymotion\.com|dai\.ly|vimeo\.com|facebook\.com|fb\.watch|kick\.com|rumble\.com|ok\.ru|vk\.com|tiktok\.com)$`)
	// Such sites have the URLs of streams too.
	manifestPath  = regexp.MustCompile(`(?i)\.(m3u8|mpd)$`)
	otherManifest = regexp.MustCompile(`(?i)\.isml?/manifest$|\.f4m$`)
	// Some apps take the licence from behind the URL.
	licenceOption = regexp.MustCompile(`(?i)\|(.*&)?drm_?(scheme|license)=`)

	// IPTV servers have /movie/USER/PASSWORD/123.mkv.
	filmPath = regexp.MustCompile(`(?i)^/(movie|series)/[^/]+/[^/]+/\d+`)
	filmFile = regexp.MustCompile(`(?i)\.(mp4|mkv|avi|mov|m4v|wmv)$`)
	filmWord = regexp.MustCompile(`(?i)/(movies?|series|films?|vod|episodes?)/`)
	// Cameras and restreamers send endless files at such paths.
	livePath = regexp.MustCompile(`(?i)/(live|cam(era)?s?|channels?)/|/(live|stream|live_?stream|mono|cam(era)?|channel)([-_]?(\d+|[hs]d|main|sub))?\.\w+$`)
	// A movie's ID is that of a database of movies.
	filmID = regexp.MustCompile(`^(tt)?\d*$`)
)

// whyUnplayable returns why weir cannot play an entry whose line is a URL; "": nothing says so. u is nil unless it is of HTTP.
func (p *pending) whyUnplayable(line string, u *url.URL) string {
	switch {
	case u != nil && webPage.MatchString(strings.ToLower(u.Hostname())) && !manifestPath.MatchString(u.Path):
		return "its URL is that of a web page"
	case p.encrypted, strings.Contains(line, "|") && licenceOption.MatchString(line):
		return "it needs DRM"
	case u != nil && otherManifest.MatchString(u.Path):
		return "weir does not read Smooth Streaming or HDS"
	case p.isFilm(u):
		return "it is a movie or an episode"
	}
	return ""
}

// isFilm reports whether an entry is no live stream. The name of a file says so only if nothing else says the opposite.
func (p *pending) isFilm(u *url.URL) bool {
	a := p.attributes
	kind := strings.ToLower(a["tvg-type"])
	switch {
	case a["media"] == "true", slices.Contains([]string{"movie", "movies", "serie", "series", "vod"}, kind), u != nil && filmPath.MatchString(u.Path):
		return true
	case u == nil || !filmFile.MatchString(u.Path), kind == "live":
		return false
	case p.hasLength, filmWord.MatchString(u.Path):
		return true
	}
	return !livePath.MatchString(u.Path) && filmID.MatchString(a["tvg-id"]) && a["radio"] != "true"
}

// maxReasons is how many reasons for skipping entries are told apart.
const maxReasons = 32

// CountSkipped returns how many entries were skipped for each reason, the most frequent first.
func CountSkipped(skipped []api.Imported) []api.Dropped {
	counts := map[string]api.Dropped{}
	for _, x := range skipped {
		if counts[x.Why].Entries == 0 && len(counts) >= maxReasons {
			x.Why = "other reasons"
		}
		counts[x.Why] = api.Dropped{What: x.Why, Entries: counts[x.Why].Entries + 1, Example: cmp.Or(counts[x.Why].Example, x.Title)}
	}
	return slices.SortedFunc(maps.Values(counts), func(a, b api.Dropped) int { return cmp.Or(b.Entries-a.Entries, strings.Compare(a.What, b.What)) })
}
