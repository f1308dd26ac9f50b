// Package iptv reads IPTV lists, and finds the channel that belongs to each entry.
//
// It promises that an entry is a stream from the network and nothing on this machine, that no error or reason shows
// a URL, and that its work grows no faster than the list.
package iptv

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/encoder/input"
	"weir/internal/base/abridge"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
)

// An Entry is an entry of a list.
type Entry struct {
	api.Entry
	Skip string // why it is no channel; "": it is one

	guides []string // the EPG sources in the header of its list
}

// leastEntry is how many bytes an entry with a title and a URL has at least, as a rule.
const leastEntry = 64

// Parse reads an extended M3U list, or one of bare URLs. A stream that is listed in several groups is one entry. The
// encoding is as for [textfile.Decode].
func Parse(file []byte, encoding string) ([]Entry, textfile.Guess, error) {
	text, guess := textfile.Decode(file, encoding)
	all, err := parse(text)
	return all, guess, err
}

func parse(text []byte) ([]Entry, error) {
	all := slices.Grow([]Entry(nil), min(bytes.Count(text, []byte("#EXTINF:")), len(text)/leastEntry))
	var header, next pending
	var group string // of EXTGRP in front of an entry, which holds until the next one
	var guides []string
	seen := make(map[[2]string]int, cap(all))
	isList := false
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		line = strings.TrimSpace(line)
		tag, value, _ := strings.Cut(line, ":")
		tag = strings.ToUpper(tag)
		switch {
		case tag == "#EXT-X-TARGETDURATION", tag == "#EXT-X-STREAM-INF":
			return nil, errors.New("this is the HLS playlist of one stream, and no list of channels: weir channel add NAME --input URL takes it")
		case strings.HasPrefix(tag, "#EXTM3U"): // joined lists have several
			header.describe(line[len("#EXTM3U"):])
			if guides == nil {
				guides = headerGuides(header.attributes)
			}
		case tag == "#EXTINF":
			isList = true
			if next.described { // the one before has no URL
				all, next = append(all, next.entry("", group)), pending{}
			}
			next.describe(value)
			next.inherit(header.attributes)
		case tag == "#EXTGRP" && next.described:
			next.group = value
		case tag == "#EXTGRP":
			group = value
		case line == "", line[0] == '#':
			next.option(tag, value)
		case !isList && webDocument.MatchString(line): // its text may have lines that are URLs
			return nil, errors.New("this is no M3U list of channels, but a web page")
		case next.described || bareURL.MatchString(line):
			e := next.entry(line, group)
			isList, next = true, pending{}
			if i, twice := seen[[2]string{e.Title, e.Input}]; twice && e.Skip == "" {
				all[i].Tags = tags(append(all[i].Tags, e.Tags...))
				continue
			}
			seen[[2]string{e.Title, e.Input}] = len(all)
			all = append(all, e)
		case isList: // it may be a part of a URL, so it is not shown
			all = append(all, Entry{Entry: api.Entry{Title: "(no name)"}, Skip: notAStream})
		}
	}
	if !isList && bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("this is no M3U list of channels, and has zero bytes: if it is UTF-16 without a byte order mark, give it the encoding utf-16le or utf-16be")
	} else if !isList {
		return nil, errors.New("this is no M3U list of channels: it has no line that starts with #EXTINF or is a URL")
	}
	if next.described {
		all = append(all, next.entry("", group))
	}
	for i := range all {
		all[i].guides = guides
	}
	return all, nil
}

// pending is what the lines in front of a URL say.
type pending struct {
	described  bool // by EXTINF
	title      string
	group      string
	attributes map[string]string
	options    []input.Option
	encrypted  bool
	hasLength  bool // as no live stream has
	program    string
	dropped    []string
}

var (
	bareURL = regexp.MustCompile(`^[A-Za-z]+://`)

	// Some lists give each channel 0 or 1.
	length = regexp.MustCompile(`^\s*[1-9]\d`)

	webDocument = regexp.MustCompile(`(?i)^<(!doctype|html|head|body)`)

	// Not every quote ends a value, since names have quotes of their own.
	attribute = regexp.MustCompile(`^([\w-]+)\s*=\s*(?:"([^"]*)"(?:[\s,]|$)|"(.*?)"\s*(?:,|$|[\w-]+\s*=)|'(.*?)'\s*(?:,|$|[\w-]+\s*=)|([^\s,]*))`)
	// Some lists have a comma behind the duration, and then their attributes.
	earlyComma = regexp.MustCompile(`^,\s*(?:tvg|group)-\w+=`)

	// The channels of IPTV servers are at /live/USER/PASSWORD/123.ts, or without /live. Other servers have /hls/news/720.m3u8.
	xtreamPath = regexp.MustCompile(`^(/live)?/[^/]+/[^/]+/([1-9]\d{0,8})(\.ts|\.m3u8)?$`)
)

// describe reads the duration, the attributes and the title of EXTINF.
func (p *pending) describe(rest string) {
	p.described, p.attributes = true, map[string]string{}
	p.hasLength = length.MatchString(rest)
	rest = strings.TrimLeft(rest[:min(len(rest), maxLine)], "-+.0123456789 \t")
	if earlyComma.MatchString(rest) {
		rest = rest[1:]
	}
	for range maxAttributes {
		rest = strings.TrimSpace(rest)
		if rest == "" || rest[0] == ',' {
			break
		}
		m := attribute.FindStringSubmatchIndex(rest)
		if m == nil { // a stray word
			rest = rest[1+max(0, strings.IndexAny(rest[1:]+",", " \t,")):]
			continue
		}
		from, to := max(m[4], m[6], m[8], m[10]), max(m[5], m[7], m[9], m[11])
		p.attributes[strings.ToLower(rest[:m[3]])] = strings.TrimSpace(rest[from:to])
		if m[10] < 0 {
			to++ // the quote
		}
		rest = rest[to:]
	}
	p.title = strings.TrimPrefix(rest, ",")
}

// How much of EXTINF is read. Some lists have whole logos in it.
const (
	maxLine       = 256 << 10
	maxAttributes = 64
)

// vlcOptions are the headers that VLC's options and the attributes of the same names set.
var vlcOptions = map[string]string{"http-user-agent": input.UserAgent, "user-agent": input.UserAgent, "http-referrer": "Referer", "http-referer": "Referer",
	"referrer": "Referer", "http-origin": "Origin", "http-cookie": "Cookie"}

// option reads a line by which a player is given headers.
func (p *pending) option(tag, text string) {
	name, value, _ := strings.Cut(text, "=")
	name = strings.ToLower(strings.TrimSpace(name))
	switch {
	case (tag == "#EXTVLCOPT" || tag == "#KODIPROP") && vlcOptions[name] != "":
		p.options = append(p.options, input.Option{Name: vlcOptions[name], Value: strings.Trim(value, `" `)})
	case tag == "#EXTHTTP":
		var headers map[string]string
		if json.Unmarshal([]byte(text), &headers) != nil { // it keeps those that are strings
			p.drop("an unreadable option")
		}
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			p.options = append(p.options, input.Option{Name: name, Value: headers[name]})
		}
	case tag == "#KODIPROP" && strings.HasSuffix(name, "_headers"):
		_, options := input.Cut("|!" + strings.TrimPrefix(value, "!"))
		p.options = append(p.options, options...)
	case tag == "#KODIPROP" && (strings.HasSuffix(name, ".license_key") || strings.HasSuffix(name, ".license_type") || strings.Contains(name, ".drm")):
		p.encrypted = p.encrypted || strings.Trim(value, `" `) != ""
	case tag == "#EXTVLCOPT" && name == "program":
		p.program = strings.Trim(value, `" `)
	case tag == "#EXTVLCOPT", tag == "#KODIPROP":
		p.dropNamed("option", name)
	case strings.HasPrefix(tag, "#EXT") && text != "":
		p.dropNamed("tag", tag[1:])
	}
}

// entry returns the entry that ends with a line that names its stream.
func (p *pending) entry(line, group string) Entry {
	a := p.attributes
	var e Entry
	e.Logo, e.GuideID = cmp.Or(a["tvg-logo"], a["logo"]), printable(a["tvg-id"])
	e.Radio = strings.EqualFold(a["radio"], "true")
	e.Tags = tags(strings.Split(cmp.Or(a["group-title"], p.group, group), ";"))
	e.Number, e.SubNumber = p.number()
	e.GuideShift = p.shift()
	address, own := input.Cut(line)
	in, err := Check(address)
	e.Title = cmp.Or(printable(p.title), printable(a["tvg-name"]), e.GuideID)
	if e.Title == "" || strings.Contains(e.Title, "://") { // players save the URL as the title
		e.Title = "(no name)"
		if err == nil {
			shown, _, _ := strings.Cut(in.Editable(), "?")
			e.Title = printable(path.Base(shown[strings.LastIndexByte(shown, '@')+1:]))
		}
	}
	if name := printable(a["tvg-name"]); name != e.Title && !strings.Contains(name, "://") {
		e.GuideName = name
	}
	protocol, _, _ := strings.Cut(address, ":")
	u := in.Address()
	switch why := p.whyUnplayable(line, u); {
	case line == "":
		e.Skip = "it has no URL"
	case err != nil:
		e.Skip = cmp.Or(otherPrograms[strings.ToLower(protocol)], err.Error())
	case why != "":
		e.Skip = why
	default:
		if u != nil {
			e.StreamID, _ = strconv.Atoi(streamID(u)) // 0 without one
		}
		var options []input.Option
		for _, name := range slices.Sorted(maps.Keys(a)) {
			if vlcOptions[name] != "" {
				options = append(options, input.Option{Name: vlcOptions[name], Value: a[name]})
			} else {
				p.checkAttribute(name, a[name])
			}
		}
		e.Input = p.input(in, slices.Concat(options, p.options, own))
		e.Dropped = p.dropped
	}
	return e
}

const notAStream = "it is no URL of a stream (http, rtmp, rtsp, srt, udp, rtp)"

// Check parses the input of an entry. A list comes from a third party, so it may name no file, device or option of FFmpeg,
// and opens no listener.
func Check(text string) (input.Input, error) {
	in, err := input.Parse(text)
	switch {
	case err != nil && in.Kind != "" && bareURL.MatchString(text): // the error has the URL, with its user
		return input.Input{}, errors.New(strings.Replace(err.Error(), in.String(), "its URL", 1))
	case err != nil, in.URL() == "", in.Listens():
		return input.Input{}, errors.New(notAStream)
	}
	return in, nil
}

// maxTags is how many groups of a channel are kept.
const maxTags = 32

// tags returns groups without empty and repeated ones.
func tags(groups []string) (out []string) {
	for _, g := range groups {
		g = printable(g)
		if g != "" && len(out) < maxTags && !slices.Contains(out, g) {
			out = append(out, g)
		}
	}
	return out
}

// maxText bounds a title, in bytes.
const maxText = 256

// printable returns a text on one line, without what would control a terminal.
func printable(s string) string {
	s = abridge.Text(s, maxText)
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
}
