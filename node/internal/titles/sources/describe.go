package sources

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

// List returns all sources.
func (s *Service) List(ctx context.Context) ([]api.Source, error) {
	all, err := s.store.read(ctx)
	if err != nil {
		return nil, err
	}
	out := []api.Source{}
	for _, name := range all.names() {
		out = append(out, s.describe(name, all.sources[name], s.tallied(all)[name]))
	}
	return out, nil
}

// Get returns one source.
func (s *Service) Get(ctx context.Context, name string) (api.Source, error) {
	all, err := s.readSource(ctx, name)
	if err != nil {
		return api.Source{}, err
	}
	return s.describe(name, all.sources[name], s.tallied(all)[name]), nil
}

// Channels returns those of a source that choose returns. choose gets all of them without their details, and must not
// change them: the ones that are gone or whose moves wait, and then the others in the list's order.
func (s *Service) Channels(ctx context.Context, source string, choose func([]api.SourceChannel) []api.SourceChannel) ([]api.SourceChannel, error) {
	all, err := s.readSource(ctx, source)
	if err != nil {
		return nil, err
	}
	chosen := []api.SourceChannel{}
	for _, c := range choose(s.tallied(all)[source].channels()) {
		name, m := c.Channel, all.members[source][c.Channel]
		c.OwnInput = c.State == api.InList && indexOf(s.opts.Lineup.Settings(name).Input, m.Input) < 0
		if m.Move != nil && c.State == api.InList {
			c.Move = &api.GroupMove{From: m.Tags, To: m.Move.To, Declined: m.Move.Declined,
				FromPackages: s.opts.PackagesBy(name, m.Tags), ToPackages: s.opts.PackagesBy(name, m.Move.To)}
		}
		chosen = append(chosen, c)
	}
	return chosen, nil
}

// readSource returns a state that has a source.
func (s *Service) readSource(ctx context.Context, name string) (*state, error) {
	all, err := s.store.read(ctx)
	if err == nil && all.sources[name] == nil {
		return nil, notFound(name)
	}
	return all, err
}

func (s *Service) stateOf(channel string, m member) string {
	return m.state(s.opts.Lineup.Added.WasRemoved(channel))
}

// state returns that of a member whose channel an operator may have removed.
func (m *member) state(removed bool) string {
	switch {
	case m.Deleted, removed:
		return api.Deleted
	case !m.Left.IsZero():
		return api.Gone
	}
	return api.InList
}

// version returns that of the settings. A refresh leaves it as it is.
func (s *source) version() string {
	return api.VersionFrom(s.Every, s.Connections, s.NoEPG, strings.Join(s.Groups, "\n"), s.AllowPrivate, s.FollowGroups, s.rules().Unverified,
		fmt.Sprint(s.shownHeaders())+s.Encoding)
}

func (s *Service) describe(name string, x *source, t *tally) api.Source {
	out := api.Source{Name: name, Kind: "file", From: x.shownFile(), Prefix: x.Prefix, Groups: x.Groups, BackupOf: x.BackupOf,
		Connections: cmp.Or(x.Connections, x.Allowed), EPG: !x.NoEPG, Listed: t.listed, Gone: t.gone, Deleted: t.deleted,
		Changed: x.Changed, Checked: s.lastChecked(name), Problem: x.Problem, ProblemCode: x.problemCode(), Dropped: x.Dropped,
		AllowPrivate: x.AllowPrivate, FollowGroups: x.FollowGroups, Unverified: x.rules().Unverified, Moves: t.moves,
		Headers: x.shownHeaders(), Skipped: x.Skipped, Encoding: x.Encoding, Guess: x.Guess, Version: x.version()}
	if x.URL != "" {
		out.Kind, out.From, out.Every = "url", x.host(), x.Every
	}
	if x.Username != "" {
		out.Kind = "xtream"
	}
	for _, url := range x.Guides {
		out.Guides = append(out.Guides, iptv.Host(url))
	}
	return out
}
