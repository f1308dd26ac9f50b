package policy

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

const (
	// kind is that of the records, whose keys are subjects. A record outlives its title, of which assets, the archive and
	// replaced versions may remain.
	kind = "encryption"
	// formerPrefix begins the key that remembers a channel's entry in a config file.
	formerPrefix = "former"
	// markKey is the key of a record of which only the version counts. See [Policy.noteTitles].
	markKey = "titles"
	// unreadable is the scheme of a record that cannot be read. No title is served by it.
	unreadable media.Scheme = "unreadable"
)

// A stored is the value of such a record.
type stored struct {
	Scheme  media.Scheme `json:"scheme"`
	version int64        // in the store, which may be behind the copy that the scheme is from
}

func parse(r records.Record) revision {
	var x stored
	if r.Value != nil && json.Unmarshal(r.Value, &x) != nil {
		x.Scheme = unreadable
	}
	return revision{Scheme: x.Scheme, Removed: r.Value == nil, Version: r.Version}
}

func (p *Policy) follow(page []records.Record) {
	changes := make(map[string]*revision, len(page))
	for _, r := range page {
		changes[r.Key] = new(parse(r))
	}
	p.change(func(s *settings) { s.recorded = s.recorded.With(changes) })
}

// Own returns what the API has set for a subject, or nil, and its version.
func (p *Policy) Own(ctx context.Context, subject string) (_ *media.Scheme, version string, _ error) {
	s, err := p.now(ctx)
	if err != nil {
		return nil, "", err
	}
	if x, ok := s.stored.Lookup(p.judge(s).keyOf(subject)); ok {
		return &x.Scheme, strconv.FormatInt(x.version, 10), nil
	}
	return nil, "0", nil
}

// Set gives a subject a scheme, or with nil takes its setting back. It fails if the setting has another version; "": any.
func (p *Policy) Set(ctx context.Context, subject, version string, scheme *media.Scheme) error {
	return p.write(ctx, func(s *settings) (map[string]*media.Scheme, error) {
		key := p.judge(s).keyOf(subject)
		if inFile := s.files[subject]; scheme != nil && inFile != media.Clear && inFile != *scheme {
			return nil, api.About("encryption", api.Errorf(http.StatusConflict, "configured", "a config file says encryption: %s for %s, and wins: change it there, and reload", inFile, Name(subject)))
		}
		if version != "" && version != strconv.FormatInt(s.stored.Get(key).version, 10) {
			return nil, api.Changed("the encryption of " + Name(subject))
		}
		next := map[string]*media.Scheme{key: nil}
		if _, inFile := s.files[subject]; !inFile {
			next[formerPrefix+subject] = nil
		}
		next[subject] = scheme
		return next, nil
	})
}

// Remember stores which channels this origin's config file protects, and forgets those that it has in the clear.
// Deleting a channel's entry then does not disclose its assets and its past. channels are all that have an entry.
func (p *Policy) Remember(ctx context.Context, channels []string) error {
	return p.write(ctx, func(s *settings) (map[string]*media.Scheme, error) {
		next := map[string]*media.Scheme{}
		for _, name := range channels {
			title := Channel + name
			next[formerPrefix+title] = nil
			if s.own[title] != media.Clear && s.own[title] != s.own[Channel] {
				next[formerPrefix+title] = new(s.own[title])
			}
		}
		return next, nil
	})
}

// write stores those of the values from plan that differ, all or none.
func (p *Policy) write(ctx context.Context, plan func(*settings) (map[string]*media.Scheme, error)) error {
	for {
		s, err := p.now(ctx)
		if err != nil {
			return err
		}
		next, err := plan(s)
		if err != nil {
			return err
		}
		var changes []records.Change
		for key, scheme := range next {
			was, isSet := s.stored.Lookup(key)
			unchanged := isSet == (scheme != nil) && (!isSet || was.Scheme == *scheme)
			if _, isOffered := s.offered.Settings[key]; unchanged && !isOffered {
				continue
			}
			c := records.Change{Kind: kind, Key: key, Replaces: s.recorded.Get(key).Version} // a removal has a version too
			if scheme != nil {
				c.Value, _ = json.Marshal(stored{Scheme: *scheme}) // it is a text
			}
			changes = append(changes, c)
		}
		if len(changes) == 0 {
			return nil
		}
		err = p.o.Records.Write(ctx, changes...)
		if err == nil {
			p.testify(ctx)
		}
		if !errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
			return err
		}
	}
}
