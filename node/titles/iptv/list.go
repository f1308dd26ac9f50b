package iptv

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"weir/encoder/input"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
)

// ErrNoURL is the error of [Fetch] for an address that is no http or https URL.
var ErrNoURL = errors.New("it is no http or https URL")

// Fetch returns the entries of the list at a URL. Its errors name only the host, since the rest is the operator's account.
// The rules are for its redirects too. The encoding is as for [Parse].
func Fetch(ctx context.Context, url, encoding string, limit int, rules input.Rules) (all []Entry, guess textfile.Guess, _ error) {
	text, err := download(ctx, url, limit, rules)
	if errors.Is(err, ErrNoURL) {
		return nil, guess, err
	}
	if err == nil {
		all, guess, err = Parse(text, encoding)
	}
	if err != nil {
		return nil, guess, fmt.Errorf("the list at %s: %w", Host(url), err)
	}
	return all, guess, nil
}

// download returns the body at a URL, which its errors do not repeat.
func download(ctx context.Context, url string, limit int, rules input.Rules) ([]byte, error) {
	in, err := Check(url)
	if err != nil || in.Address() == nil {
		return nil, ErrNoURL
	}
	in = in.Under(rules)
	text, err := get(ctx, &in, limit)
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Source != nil { // its port would make each error a new one
		err = e.Err
	}
	return text, in.Explain(err)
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

// Read returns the text of a list, which may be gzipped. Neither the file nor its text may have more than limit bytes.
func Read(from io.Reader, limit int) ([]byte, error) {
	text, err := readUpTo(from, limit)
	if err != nil || !bytes.HasPrefix(text, []byte("\x1f\x8b")) {
		return text, err
	}
	plain, err := gzip.NewReader(bytes.NewReader(text))
	if err == nil {
		text, err = readUpTo(plain, limit)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errors.New("the gzipped file is cut short")
	} else if err != nil {
		return nil, fmt.Errorf("decompress it: %w", err)
	}
	return text, nil
}

func readUpTo(from io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, int64(limit)+1))
	if len(text) > limit {
		err = fmt.Errorf("it has more than %d MiB", limit>>20)
	}
	return text, err
}

// Choose returns the live streams of a list, with Omit on those outside some groups, and the entries of these groups that
// are no channels. Without groups it chooses all. If the list lacks a group, it returns an error beside the others' result.
func Choose(all []Entry, groups []string) (entries []api.Entry, skipped []api.Imported, err error) {
	chosen := map[string]bool{}
	known := Groups(all)
	for _, group := range groups {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(strings.TrimSpace(group), "")), `\*`, ".*")
		matches, invalid := regexp.Compile("(?i)^" + pattern + "$")
		found := false
		for _, g := range known {
			if invalid == nil && matches.MatchString(g.Name) {
				chosen[g.Name], found = true, true
			}
		}
		if !found {
			err = fmt.Errorf("the list has no group %.80q", group)
		}
	}
	entries = slices.Grow(entries, len(all))
	for _, x := range all {
		if len(groups) > 0 && !slices.ContainsFunc(x.Tags, func(tag string) bool { return chosen[tag] }) {
			x.Omit = true
		}
		if x.Skip == "" {
			entries = append(entries, x.Entry)
		} else if !x.Omit {
			skipped = append(skipped, api.Imported{Title: x.Title, Result: api.Skipped, Why: x.Skip})
		}
	}
	return entries, skipped, err
}

// Shorten returns entries without the omitted ones, except namesakes of the others: those may have channels already.
func Shorten(entries []api.Entry) []api.Entry {
	wanted := map[string]bool{}
	for _, e := range entries {
		if !e.Omit {
			wanted[Stem("", e.Title)], wanted[e.Input] = true, true
		}
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e api.Entry) bool { return !wanted[e.Input] && !wanted[Stem("", e.Title)] })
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
