package ingest

import (
	"errors"
	"strings"

	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/publishers"
	"weir/origin/internal/response"
)

// A Target is what an ingest request names.
type Target struct {
	key       string // the publisher key in the path, "" without
	keyed     bool   // the path has the form /ingest/k/{key}/...
	secret    string // that has admitted the publisher, from the path or the header
	Channel   string
	Source    string            // the encoder's name, behind the @; "": none
	path      string            // inside the channel, without a leading slash
	Publisher string            // name of the publisher, once that is known
	Limits    publishers.Limits // of the publisher
	local     bool              // it came from within the process
	Encoder   bool              // and from weir's own encoder
}

var errPath = errors.New("the path must be /ingest/{channel}/{file} or /ingest/k/{key}/{channel}/{file}, without empty, dot or hidden parts")

// parseTarget parses a request's path. The server has applied web.CleanPath to it; paths that are
// still ambiguous are refused here too, for callers without a server.
func parseTarget(p string) (Target, error) {
	rest, ok := strings.CutPrefix(p, "/ingest/")
	if !ok {
		return Target{}, errPath
	}
	after, keyed := strings.CutPrefix(rest, "k/")
	if !keyed {
		return splitChannel(rest)
	}
	key, rest, ok := strings.Cut(after, "/")
	t := Target{key: key, keyed: true}
	if !ok || key == "" {
		return t, errPath
	}
	in, err := splitChannel(rest)
	t.Channel, t.Source, t.path = in.Channel, in.Source, in.path
	return t, err
}

// parseLocal is parseTarget for /ingest/{channel}/{file} alone.
func parseLocal(p string) (Target, error) {
	rest, ok := strings.CutPrefix(p, "/ingest/")
	if !ok {
		return Target{}, errPath
	}
	return splitChannel(rest)
}

// splitChannel parses {channel}/{file} and {channel}@{encoder}/{file}.
func splitChannel(rest string) (t Target, err error) {
	name, file, _ := strings.Cut(rest, "/")
	channel, source, named := strings.Cut(name, "@")
	t.Channel, t.Source, t.path = channel, source, file
	switch {
	case !paths.ValidChannel(t.Channel):
		bad := t.Channel
		t.Channel = ""
		return t, errors.New("channel " + response.Quote(bad) + ": a name is a-z, 0-9, - and _, at most 64 of them, and begins with a letter or digit")
	case named && !paths.ValidEncoder(source):
		return t, errors.New("channel " + channel + ": encoder " + response.Quote(source) + ": a name is a-z, 0-9, - and _, at most 16 of them, and begins with a letter or digit")
	case len(t.path) > paths.MaxLength:
		return t, errors.New("the path is longer than 512 bytes")
	case !paths.Clean(t.path):
		return t, errPath
	}
	return t, nil
}

// masked returns a path, a playlist or an MPD of t's publisher without stream keys. All three pass through it before
// anything reads them. So their names still match, and no message, status or playlist for viewers can have a key.
func (t *Target) masked(text string) string { return publishers.Mask(text, t.secret) }

// pushedTo returns the channel as the masked URLs of the encoder name it.
func (t *Target) pushedTo() string {
	folder := strings.TrimSuffix(t.Channel+"@"+t.Source, "@") + "/"
	return strings.TrimSuffix(t.masked(folder), "/")
}

// upload returns what [publishers.Accounts] needs to know of the request.
func (t *Target) upload() *publishers.Upload {
	return &publishers.Upload{Publisher: t.Publisher, Limits: t.Limits, Channel: t.Channel, Path: t.path}
}
