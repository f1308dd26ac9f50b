package iptv

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/encoder/input"
	"weir/internal/format/textfile"
)

// A Login is an account on a server with the Xtream Codes API.
type Login struct {
	Server             string // its URL, perhaps with the options of an input
	Username, Password string
	Rules              input.Rules // as for [Fetch]
	Encoding           string      // likewise
}

// LoginOf returns the login in the URL of such a server's M3U list.
func LoginOf(list string) (Login, bool) {
	u := address(list)
	l := Login{Server: list, Username: u.Query().Get("username"), Password: u.Query().Get("password")}
	return l, path.Base(u.Path) == "get.php" && l.Username != ""
}

// An Account is what the server says of a login.
type Account struct {
	Connections int    // 0: any number
	Guide       string // the URL of its EPG
	extension   string // of its streams
}

const maxAccount = 1 << 20

var errRefused = errors.New("it refuses the username and the password")

// Account logs in. Its errors name only the host.
func (l Login) Account(ctx context.Context) (Account, error) {
	var response struct {
		User struct {
			Auth, Status scalar
			Connections  scalar       `json:"max_connections"`
			Formats      rows[scalar] `json:"allowed_output_formats"`
		} `json:"user_info"`
	}
	if _, err := l.request(ctx, "", maxAccount, &response); err != nil {
		return Account{}, err
	}
	user := response.User
	if !user.Auth.isTrue() {
		return Account{}, l.failed(errRefused)
	}
	if status := strings.ToLower(string(user.Status)); slices.Contains([]string{"expired", "banned", "disabled"}, status) {
		return Account{}, l.failed(errors.New("the account is " + status))
	}
	a := Account{Connections: user.Connections.number(), Guide: l.script("xmltv.php", ""), extension: ".ts"}
	if slices.Contains(user.Formats, "m3u8") && !slices.Contains(user.Formats, "ts") {
		a.extension = ".m3u8"
	}
	return a, nil
}

// A liveStream is an item of get_live_streams. Its num only counts the items, so it is no channel number.
type liveStream struct {
	Name       scalar
	ID         scalar       `json:"stream_id"`
	Type       scalar       `json:"stream_type"`
	Icon       scalar       `json:"stream_icon"`
	GuideID    scalar       `json:"epg_channel_id"`
	Category   scalar       `json:"category_id"`
	Categories rows[scalar] `json:"category_ids"`
	Adult      scalar       `json:"is_adult"`
	Archive    scalar       `json:"tv_archive"`
}

// Channels returns the live streams of an account. A response may have limit bytes.
func (l Login) Channels(ctx context.Context, a Account, limit int) ([]Entry, textfile.Guess, error) {
	var streams rows[liveStream]
	guess, err := l.request(ctx, "get_live_streams", limit, &streams)
	if err != nil {
		return nil, guess, err
	}
	l.Encoding = cmp.Or(l.Encoding, guess.Encoding) // the categories are too few for a guess of their own
	var categories rows[struct {
		ID   scalar `json:"category_id"`
		Name scalar `json:"category_name"`
	}]
	ofCategories, err := l.request(ctx, "get_live_categories", limit, &categories)
	if err != nil {
		return nil, guess, err
	}
	groups, places := map[scalar]string{}, map[scalar]int{}
	for i, c := range categories {
		groups[c.ID], places[c.ID] = string(c.Name), i-len(categories) // streams without a category come last
	}
	if len(categories) == 0 && slices.ContainsFunc(streams, func(s liveStream) bool { return s.Category.number() > 0 }) {
		return nil, guess, l.failed(errors.New("it sends none of its streams' categories"))
	}
	slices.SortStableFunc(streams, func(a, b liveStream) int { return places[a.Category] - places[b.Category] }) // as apps show them
	var all []Entry
	seen := map[int]int{}
	for _, s := range streams {
		e := l.entry(s, a, groups)
		if i, twice := seen[e.StreamID]; twice && e.Skip == "" {
			all[i].Tags = tags(append(all[i].Tags, e.Tags...))
			continue
		}
		seen[e.StreamID] = len(all)
		all = append(all, e)
	}
	return all, cmp.Or(guess, ofCategories), nil
}

func (l Login) entry(s liveStream, a Account, groups map[scalar]string) (e Entry) {
	e.Title = cmp.Or(printable(string(s.Name)), "(no name)")
	e.StreamID = s.ID.number()
	if e.StreamID == 0 {
		e.Skip = "it has no stream_id"
		return e
	}
	e.Input = l.url(fmt.Sprintf("live/%s/%s/%d%s", url.PathEscape(l.Username), url.PathEscape(l.Password), e.StreamID, a.extension))
	e.Logo, e.GuideID = string(s.Icon), printable(string(s.GuideID))
	e.Radio, e.Adult = strings.HasPrefix(string(s.Type), "radio"), s.Adult.isTrue()
	for _, id := range append([]scalar{s.Category}, s.Categories...) {
		e.Tags = append(e.Tags, groups[id])
	}
	e.Tags = tags(e.Tags)
	if s.Archive.isTrue() {
		e.Dropped = []string{catchUp}
	}
	return e
}

func (l Login) request(ctx context.Context, action string, limit int, into any) (guess textfile.Guess, _ error) {
	text, err := download(ctx, l.script("player_api.php", action), limit, l.Rules)
	switch {
	case errors.Is(err, ErrNoURL):
		return guess, err
	case err != nil:
		return guess, l.failed(err)
	case action == "" && string(text) == "[]":
		return guess, l.failed(errRefused)
	}
	text, guess = textfile.Decode(text, l.Encoding)
	if json.Unmarshal(text, into) != nil { // its error would quote the response
		return guess, l.failed(errors.New("the response of player_api.php is not that of the Xtream Codes API"))
	}
	return guess, nil
}

func (l Login) failed(err error) error {
	return fmt.Errorf("the Xtream server at %s: %w", Host(l.Server), err)
}

func (l Login) script(name, action string) string {
	query := url.Values{"username": {l.Username}, "password": {l.Password}}
	if action != "" {
		query.Set("action", action)
	}
	return l.url(name + "?" + query.Encode())
}

// url returns one on the server. Operators also paste the URL of one of its scripts as that of the server.
func (l Login) url(rest string) string {
	base, options := input.Cut(l.Server)
	base, _, _ = strings.Cut(base, "?")
	if strings.HasSuffix(base, ".php") {
		base, _ = path.Split(base)
	}
	return input.Join(strings.TrimRight(base, "/")+"/"+rest, options...)
}

// A scalar is a value that some servers write as a string, and others as a number, a boolean or null.
type scalar string

// UnmarshalJSON implements [json.Unmarshaler].
func (s *scalar) UnmarshalJSON(text []byte) error {
	switch text[0] {
	case '"':
		return json.Unmarshal(text, (*string)(s))
	case 'n', 'f', '[', '{':
	default:
		*s = scalar(text)
	}
	return nil
}

func (s scalar) isTrue() bool { return s == "1" || s == "true" }

func (s scalar) number() int {
	n, _ := strconv.ParseUint(string(s), 10, 31) // anything else counts as none
	return int(n)
}

// rows are an array. PHP writes one with gaps as an object whose keys are numbers.
type rows[T any] []T

// UnmarshalJSON implements [json.Unmarshaler].
func (r *rows[T]) UnmarshalJSON(text []byte) error {
	switch text[0] {
	case '[':
		return json.Unmarshal(text, (*[]T)(r))
	case '{':
		var byIndex map[int]T
		if err := json.Unmarshal(text, &byIndex); err != nil {
			return err
		}
		for _, i := range slices.Sorted(maps.Keys(byIndex)) {
			*r = append(*r, byIndex[i])
		}
	}
	return nil
}
