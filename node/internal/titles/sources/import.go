package sources

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/input"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/titles/iptv"
)

const (
	usualEvery = 6 * time.Hour
	leastEvery = time.Minute
	maxSources = 1000
	maxSkipped = 128 << 10
)

// Import takes the list of a request into its source, which it makes if there is none.
func (s *Service) Import(ctx context.Context, r *api.ImportRequest) (api.Import, error) {
	if err := check(r); err != nil {
		return api.Import{}, err
	}
	all := s.store.current.Load()
	out, err := s.importAs(ctx, r, *cmp.Or(r.Encoding, &cmp.Or(all.sources[r.Source], &source{}).Encoding))
	if out.Refusal == hasEncoding && r.Entries == nil { // only the entries have told which source it is
		return s.importAs(ctx, r, out.Source.Encoding)
	}
	return out, err
}

// importAs is Import with the encoding of the request's list, which may be "".
func (s *Service) importAs(ctx context.Context, r *api.ImportRequest, encoding string) (api.Import, error) {
	l, err := listOf(ctx, r, encoding, s.store.current.Load().rulesFor(r))
	if err != nil {
		return api.Import{}, err
	}
	var last *plan
	out, err := s.change(ctx, r.DryRun, func(p *plan) error {
		last = p
		return p.importList(r, l)
	})
	if web.ReasonOf(err) == listAmbiguous { // a script may have sent it
		s.noteProblem(ctx, last.name, err)
	}
	if r.Entries != nil {
		return out, err
	}
	if reason := web.ReasonOf(err); r.DryRun && (reason == "too_many" || reason == "too_large") { // the operator needs the groups to choose from
		out, err = api.Import{Entries: []api.Imported{}, Refusal: err.Error()}, nil
	}
	out.Groups = iptv.Groups(l.entries)
	if r.DryRun {
		out.Guides = iptv.Guides(l.entries, s.opts.Lineup.Config().Catalog.Guide)
	}
	return out, err
}

func check(r *api.ImportRequest) error {
	switch {
	case r.Entries != nil && (r.List != "" || r.URL != ""), r.List != "" && r.URL != "":
		return api.BadRequest("give one of entries, list and url")
	case r.Prefix != "" && (config.CheckChannelName(r.Prefix) != nil || len(r.Prefix) > iptv.MaxPrefix):
		return api.Invalid("prefix", "allowed are up to %d of a-z, 0-9, _ and -, with a letter or digit first", iptv.MaxPrefix)
	case r.Source != "" && config.CheckChannelName(r.Source) != nil:
		return api.Invalid("source", "allowed are up to 64 of a-z, 0-9, _ and -, with a letter or digit first")
	case (r.Username != "" || r.Password != "") && (r.Username == "" || r.Password == "" || r.URL == ""):
		return api.Invalid("username", "an Xtream login needs the server's URL, a username and a password")
	case len(jsonOf(r.Skipped)) > maxSkipped:
		return api.Invalid("skipped", "allowed are %d bytes", maxSkipped)
	}
	if name, _ := textfile.EncodingName(r.Guess.Encoding); r.Guess != (api.Guess{}) && (name == "" || name != r.Guess.Encoding || r.Guess.Line < 1) {
		return api.Invalid("guess", "needs the standard name of an encoding, such as windows-1251, and a line from 1")
	}
	return cmp.Or(new(source).setEncoding(r.Encoding), new(source).setHeaders(r.Headers))
}

func listOf(ctx context.Context, r *api.ImportRequest, encoding string, rules input.Rules) (list, error) {
	if r.URL != "" {
		l, err := fetch(ctx, location{URL: strings.TrimSpace(r.URL), Username: strings.TrimSpace(r.Username), Password: strings.TrimSpace(r.Password)}, encoding, rules)
		if err != nil {
			return l, api.Invalid("url", "%v", err)
		}
		return l, nil
	}
	l := list{from: location{File: fmt.Sprintf("%.200s", r.From)}, guides: r.Guides, skipped: r.Skipped, complete: r.Complete, guess: textfile.Guess(r.Guess)}
	if strings.Contains(r.From, "://") {
		l.from = location{URL: r.From}
	}
	for _, e := range r.Entries {
		l.entries = append(l.entries, iptv.Entry{Entry: e})
	}
	if r.List != "" {
		text, err := base64.StdEncoding.DecodeString(r.List)
		if err != nil {
			return l, api.Invalid("list", "must be in base64: %v", err)
		}
		if text, err = iptv.Read(bytes.NewReader(text), maxFetched); err != nil {
			return l, api.Invalid("list", "%v", err)
		}
		if l.entries, l.guess, err = iptv.Parse(text, encoding); err != nil {
			return l, api.Invalid("list", "%v", err)
		}
		l.guides, l.complete = iptv.Guides(l.entries, nil), true
	}
	l.findAccount(ctx, rules)
	return l, nil
}

func (p *plan) importList(r *api.ImportRequest, l list) error {
	name := r.Source
	if name == "" {
		found, isPart := p.all.recognise(r, l)
		name = cmp.Or(found, p.all.newName(r.Prefix, l.from))
		if isPart {
			l.from, l.complete = location{}, false
		}
	}
	p.open(name)
	if l.guess.Line > 0 && r.Encoding == nil && p.source.Encoding != "" {
		p.out.Refusal = hasEncoding
		return nil
	}
	if err := p.configure(r, l.from); err != nil {
		return err
	}
	p.force, p.byURL, p.onDemand = r.Force, r.ByURL, r.OnDemand
	p.out.Warnings = p.channels.Warnings()
	if r.Source != "" && len(r.Groups) == 0 {
		return p.refresh(l)
	}
	entries, skipped, err := iptv.Choose(l.entries, r.Groups)
	if err != nil && r.Entries == nil { // entries lack the groups of movies
		return api.Invalid("groups", "%v", err)
	}
	return p.take(l, entries, skipped)
}

// configure gives the source what a request says of it.
func (p *plan) configure(r *api.ImportRequest, from location) error {
	s := &p.source
	switch {
	case p.isNew():
		if err := p.create(r); err != nil {
			return err
		}
	case r.Prefix != "" && r.Prefix != s.Prefix, r.BackupOf != "" && r.BackupOf != s.BackupOf:
		return api.Invalid("source", "there is a source %s already, with another prefix or role: choose another name", p.name)
	case len(r.Groups) == 0 && r.Source == "" && from != location{}:
		s.Groups = nil
	case len(s.Groups) > 0: // imports add up
		s.Groups = distinct(slices.Concat(s.Groups, r.Groups))
	}
	if from.URL != "" || from.File != "" && s.URL == "" { // a saved copy does not end the schedule
		s.moveTo(from)
	}
	if r.OnDemand != nil {
		s.AlwaysOpen = !*r.OnDemand
	}
	return s.set(api.SourceSettings{Every: r.Every, Connections: r.Connections, EPG: r.EPG,
		AllowPrivate: r.AllowPrivate, FollowGroups: r.FollowGroups, VerifyTLS: r.VerifyTLS, Headers: r.Headers, Encoding: r.Encoding})
}

func (p *plan) create(r *api.ImportRequest) error {
	if len(p.all.sources) >= maxSources {
		return api.Errorf(http.StatusConflict, "too_many", "there are %d sources: remove one with weir source remove", maxSources)
	}
	if first := p.all.sources[r.BackupOf]; r.BackupOf != "" && (first == nil || first.BackupOf != "") {
		return api.Invalid("backup_of", "there is no source %.64q with channels of its own: weir source list shows them", r.BackupOf)
	}
	p.source = source{Prefix: r.Prefix, Groups: distinct(r.Groups), BackupOf: r.BackupOf, Every: api.Seconds(usualEvery), YieldsIDs: true}
	for _, other := range p.all.sources {
		p.source.Rank = min(max(p.source.Rank, other.Rank+1), maxSources)
	}
	return nil
}

func (s *source) set(to api.SourceSettings) error {
	switch {
	case to.Every != nil && *to.Every != 0 && s.URL == "":
		return api.Invalid("every", "only a URL or an Xtream login has a schedule: a file is refreshed when you send it again")
	case to.Every != nil && *to.Every != 0 && to.Every.Duration() < leastEvery:
		return api.Invalid("every", "allowed are a minute or more, and 0 for never")
	case to.Connections != nil && (*to.Connections < 0 || *to.Connections > 1_000_000):
		return api.Invalid("connections", "allowed are 0 to 1000000")
	}
	s.Every, s.OwnEvery = *cmp.Or(to.Every, &s.Every), s.OwnEvery || to.Every != nil
	s.Connections = *cmp.Or(to.Connections, &s.Connections)
	if to.Every != nil && s.Every == 0 { // no refresh would end the warning
		s.Problem, s.ProblemCode = "", ""
	}
	s.trust(to.AllowPrivate, to.VerifyTLS)
	s.FollowGroups = *cmp.Or(to.FollowGroups, &s.FollowGroups)
	if to.EPG != nil {
		s.NoEPG = !*to.EPG
	}
	if to.Groups != nil {
		s.Groups = distinct(to.Groups)
	}
	return cmp.Or(s.setEncoding(to.Encoding), s.setHeaders(to.Headers))
}

func distinct(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }

// recognise returns the source that had a list before, or "". isPart says that the list is only an excerpt of that.
func (s *state) recognise(r *api.ImportRequest, l list) (found string, isPart bool) {
	candidates := slices.DeleteFunc(s.names(), func(name string) bool {
		return s.sources[name].Prefix != r.Prefix || s.sources[name].BackupOf != r.BackupOf
	})
	if len(candidates) == 0 {
		return "", false
	}
	marks, titles := map[string]bool{}, map[string]bool{}
	for _, e := range l.entries {
		if e.Skip == "" {
			titles[e.Title] = true
			for _, mark := range iptv.Marks(e.Entry) {
				marks[mark] = true
			}
		}
	}
	most := -1
	for _, name := range candidates {
		x := s.sources[name]
		if x.URL != "" && x.location == l.from {
			return name, false
		}
		listed, shared, namesakes := overlap(s.members[name], marks, titles)
		sameFile := x.File != "" && x.location == l.from
		// Two URLs that share some channels may be two lists, and to take them for one would end the refreshes of the first.
		whole := 2*shared > listed && (l.from.URL == "" || 10*shared >= 9*listed) || sameFile && (shared > 0 || 2*namesakes > listed)
		part := 2*shared > len(titles) || !l.complete && x.location == l.from
		if (whole || part) && shared > most {
			found, isPart, most = name, !whole, shared
		}
	}
	return found, isPart
}

// overlap counts the members that have not left, those of them that are in another list, and those whose titles are.
func overlap(members map[string]member, marks, titles map[string]bool) (listed, shared, namesakes int) {
	for _, m := range members {
		if !m.Left.IsZero() {
			continue
		}
		listed++
		if slices.ContainsFunc(iptv.Marks(m.Entry), func(mark string) bool { return marks[mark] }) {
			shared++
		}
		if titles[m.Title] {
			namesakes++
		}
	}
	return listed, shared, namesakes
}

// newName returns a name for a source that the operator has not named.
func (s *state) newName(prefix string, from location) string {
	from.File = strings.TrimSuffix(from.File, ".gz")
	stem := iptv.Stem("", cmp.Or(strings.TrimRight(prefix, "-_"), iptv.Host(from.URL), strings.TrimSuffix(from.shownFile(), path.Ext(from.File)), "list"))
	name := stem
	for n := 2; s.sources[name] != nil; n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	return name
}

// shownFile returns the name of the file without what may be a login: wget keeps the query, and Xtream servers send
// tv_channels_USERNAME.m3u.
func (p location) shownFile() string {
	return p.File[:strings.IndexAny(p.File+"?", "?@&=%_")]
}
