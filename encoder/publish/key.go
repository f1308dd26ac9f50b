package publish

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// A Key is a publisher's credential: the stream key of RTMP, or the streamid of SRT.
type Key struct {
	Channel string // "": the secret determines the channel
	Secret  string
}

var (
	channelName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)
	// instanceName matches the number that cameras put behind the application, as in live/0/KEY.
	instanceName = regexp.MustCompile(`^[0-9]{1,2}$`)
	secretText   = regexp.MustCompile(`^[A-Za-z0-9._~-]{1,256}$`)
)

// errPlay is the error for a client that wants to watch.
var errPlay = errors.New("weir accepts only publishers by this protocol: viewers use HLS")

// streamIDForms is for errors about a streamid.
const streamIDForms = "a streamid is KEY, #!::r=KEY,m=publish, #!::r=CHANNEL,s=SECRET, publish:KEY or publish/live/KEY, " +
	"where KEY is SECRET, CHANNEL/SECRET or CHANNEL?key=SECRET"

// ParseKey returns what a stream key or streamid may mean, the likeliest first: vendors fill the same fields in
// different ways, and only the secret shows which is meant. Errors do not quote the key.
func ParseKey(s string) ([]Key, error) {
	if plain, err := url.PathUnescape(s); err == nil {
		s = plain // FFmpeg 5 sends the streamid as it stands in the URL
	}
	s = strings.TrimSpace(s)
	f := streamIDFields(s)
	if mode, ok := f["m"]; ok && !strings.EqualFold(mode, "publish") {
		return nil, fmt.Errorf("the mode must be publish (m=publish): %w", errPlay)
	}
	secret := cmp.Or(secretOf(f), f["s"])
	resource := f["r"]
	if resource == "" && (strings.Contains(f["h"], "/") || secret == "" && f["u"] == "") {
		resource = f["h"] // older SRS servers expect it there
	}
	path, query, hasQuery := strings.Cut(resource, "?")
	if hasQuery {
		secret, path = cmp.Or(secretOf(splitFields(query, "&")), secret), strings.Trim(path, "/")
	}
	// What precedes the last two elements of the path is a host or an application.
	elements := strings.Split("/"+path, "/")
	before, last := elements[len(elements)-2], elements[len(elements)-1]

	var all []Key
	if secret != "" || hasQuery {
		all = append(all, Key{last, secret})
	}
	if !hasQuery {
		// The manuals of other servers have these applications where weir has the channel.
		isApp := before == "live" || before == "_definst_"
		if !isApp || s == "live/"+last {
			all = append(all, Key{before, last})
		}
		if isApp || instanceName.MatchString(before) {
			all = append(all, Key{"", last})
		}
		if user := f["u"]; user != "" {
			all = append(all, Key{last, user})
		}
	}
	err := all[0].check()
	all = slices.DeleteFunc(all, func(k Key) bool { return k.check() != nil })
	if len(all) == 0 {
		return nil, err
	}
	return all, nil
}

// streamIDFields returns the fields of a streamid by their names in SRT's access control: r (resource), s (session,
// which servers use for the password), u (user), h (host) and m (mode). Any other text is a resource.
// https://github.com/Haivision/srt/blob/master/docs/features/access-control.md
func streamIDFields(s string) map[string]string {
	if list, ok := strings.CutPrefix(s, "#!:"); ok { // a flat list follows a colon, and a nested one is in braces
		return splitFields(strings.NewReplacer("#!:", ",", "{", ",", "}", ",").Replace(strings.TrimPrefix(list, ":")), ",")
	}
	if list := strings.NewReplacer(",mode:", ",m=", ",token:", ",s=").Replace(s); list != s { // of Restreamer
		return splitFields("r="+list, ",")
	}
	switch words := strings.Split(s, ":"); {
	case len(words) > 1 && (words[0] == "publish" || words[0] == "read"): // of MediaMTX: MODE:PATH[:USER:PASSWORD][:QUERY]
		f := splitFields(words[len(words)-1], "&")
		f["m"], f["r"] = words[0], words[1]
		if len(words) > 2 {
			f["s"] = words[min(3, len(words)-1)]
		}
		return f
	case strings.HasPrefix(s, "play/") && strings.Count(s, "/") == 2: // of SRT Live Server and srtrelay
		return map[string]string{"m": "play"}
	}
	return map[string]string{"r": s}
}

// splitFields reads a list of NAME=VALUE. It skips other items, such as the rest of a device's name with a comma.
func splitFields(list, separator string) map[string]string {
	f := map[string]string{}
	for item := range strings.SplitSeq(list, separator) {
		if name, value, ok := strings.Cut(item, "="); ok {
			f[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return f
}

func secretOf(f map[string]string) string { return cmp.Or(f["key"], f["secret"], f["token"]) }

func (k Key) check() error {
	switch {
	case k.Secret == "":
		return errors.New("there is no secret in the stream key: SECRET, CHANNEL/SECRET or CHANNEL?key=SECRET")
	case !secretText.MatchString(k.Secret):
		return errors.New("the secret in the stream key has other characters than letters, digits and . _ ~ -, or more than 256")
	case k.Channel != "" && !channelName.MatchString(k.Channel):
		return errors.New("the channel in the stream key is not a name of lower-case letters, digits, - and _, 64 at most")
	}
	return nil
}
