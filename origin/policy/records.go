package policy

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strconv"

	"weir/internal/api"
	"weir/internal/media"
	"weir/internal/records"
)

const (
	// kind is that of the records, whose keys are subjects. A record outlives its title, of which assets, the archive and
	// replaced versions may remain.
	kind = "encryption"
	// formerPrefix begins the key that remembers a channel's entry in a config file.
	formerPrefix = "former"
	// unreadable is the scheme of a record that cannot be read. No title is served by it.
	unreadable media.Scheme = "unreadable"
)

// A stored is such a record.
type stored struct {
	Scheme  media.Scheme `json:"scheme"`
	version int64

	lost    int64 // it is from the second copy, and holds until the store has this version; 0: it is from the store
	implied bool  // it is lost, and never was a setting of its own
}

func parse(r records.Record) stored {
	x := stored{version: r.Version}
	if json.Unmarshal(r.Value, &x) != nil {
		x.Scheme = unreadable
	}
	return x
}

// take puts a record in force.
func (s *settings) take(r records.Record) {
	delete(s.stored, r.Key)
	if r.Value != nil {
		s.stored[r.Key] = parse(r)
	}
}

func (p *Policy) follow(page []records.Record) {
	p.change(func(s *settings) {
		s.stored = maps.Clone(s.stored)
		for _, r := range page {
			if x := s.stored[r.Key]; r.Version < x.lost {
				x.version = r.Version
				s.stored[r.Key] = x
			} else {
				s.take(r)
			}
		}
	})
}

// Own returns what the API has set for a subject, or nil, and its version.
func (p *Policy) Own(ctx context.Context, subject string) (_ *media.Scheme, version string, _ error) {
	s, err := p.now(ctx)
	if err != nil {
		return nil, "", err
	}
	if x, ok := s.stored[p.judge(s).keyOf(subject)]; ok {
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
		if version != "" && version != strconv.FormatInt(s.stored[key].version, 10) {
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
		var lost []string
		for key, scheme := range next {
			was, isSet := s.stored[key]
			if was.lost != 0 {
				lost = append(lost, key)
			} else if isSet == (scheme != nil) && (!isSet || was.Scheme == *scheme) {
				continue
			}
			c := records.Change{Kind: kind, Key: key, Replaces: was.version}
			if scheme != nil {
				c.Value, _ = json.Marshal(stored{Scheme: *scheme}) // it is a text
			}
			if !isSet { // a removal has a version too
				r, err := p.o.Records.Get(ctx, kind, key)
				if err != nil {
					return err
				} else if r.Value == nil {
					c.Replaces = r.Version
				}
			}
			changes = append(changes, c)
		}
		if len(changes) == 0 {
			return nil
		}
		err = p.o.Records.Write(ctx, changes...)
		if err == nil {
			err = p.trust(ctx, lost)
			p.testify(ctx, nil)
		}
		if !errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
			return err
		}
	}
}
