package iptv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"weir/encoder/input"
	"weir/internal/api"
)

// ErrNoURL is the error of [Fetch] for an address that is no http or https URL.
var ErrNoURL = errors.New("it is no http or https URL")

// Fetch returns the entries of the list at a URL. Its errors name only the host, since the rest is the operator's account.
func Fetch(ctx context.Context, url string, limit int) ([]Entry, error) {
	address, options := input.Cut(url)
	in, err := Check(input.Join(address, append([]input.Option{{Name: input.VerifyTLS, Value: "true"}}, options...)...))
	if err != nil || in.Address() == nil {
		return nil, ErrNoURL
	}
	var all []Entry
	text, err := get(ctx, &in, limit)
	if err = in.Explain(err); err == nil {
		all, err = Parse(text)
	}
	if err != nil {
		return nil, fmt.Errorf("the list at %s: %w", in.Host(), err)
	}
	return all, nil
}

func get(ctx context.Context, in *input.Input, limit int) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.URL(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	resp, err := in.Client().Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responds with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return Read(resp.Body, limit)
}

// Read returns the text of a list of up to limit bytes.
func Read(from io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, int64(limit)+1))
	if len(text) > limit {
		err = fmt.Errorf("it has more than %d MiB", limit>>20)
	}
	return text, err
}

// Choose returns the entries of some groups, or of all, and those of them that are no channels. Namesakes in other groups
// are marked as omitted, since they may have channels from an earlier import.
func Choose(all []Entry, groups []string) (entries []api.Entry, skipped []api.Imported, err error) {
	chosen := map[string]bool{}
	known := Groups(all)
	for _, group := range groups {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(strings.TrimSpace(group), "")), `\*`, ".*")
		matches, err := regexp.Compile("(?i)^" + pattern + "$")
		found := false
		for _, g := range known {
			if err == nil && matches.MatchString(g.Name) {
				chosen[g.Name], found = true, true
			}
		}
		if !found {
			return nil, nil, fmt.Errorf("the list has no group %.80q", group)
		}
	}
	omitted := func(x Entry) bool {
		return len(groups) > 0 && !slices.ContainsFunc(x.Tags, func(tag string) bool { return chosen[tag] })
	}
	wanted := map[string]bool{}
	for _, x := range all {
		switch {
		case omitted(x):
		case x.Skip != "":
			skipped = append(skipped, api.Imported{Title: x.Title, Result: api.Skipped, Why: x.Skip})
		default:
			entries, wanted[Stem("", x.Title)], wanted[x.Input] = append(entries, x.Entry), true, true
		}
	}
	for _, x := range all {
		x.Omit = omitted(x)
		if x.Omit && x.Skip == "" && (wanted[x.Input] || wanted[Stem("", x.Title)]) {
			entries = append(entries, x.Entry)
		}
	}
	return entries, skipped, nil
}

// Groups returns the groups of a list by name.
func Groups(all []Entry) (groups []api.Group) {
	count := map[string]int{}
	for _, x := range all {
		for _, tag := range x.Tags {
			count[tag] += 1 - min(1, len(x.Skip)) // a group of movies has none
		}
	}
	for _, tag := range slices.Sorted(maps.Keys(count)) {
		groups = append(groups, api.Group{Name: tag, Channels: count[tag]})
	}
	return groups
}
