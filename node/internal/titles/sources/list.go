package sources

import (
	"context"
	"time"

	"weir/encoder/input"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

// Limits of a list that the origin fetches or decompresses. The command takes larger ones.
const (
	maxFetched    = 64 << 20
	fetchWithin   = 2 * time.Minute
	accountWithin = 10 * time.Second
)

// A list is what a partner has sent.
type list struct {
	from     location
	entries  []iptv.Entry
	guess    textfile.Guess // about its encoding
	complete bool           // a channel that it lacks has left it
	outside  bool           // it has come from a public address
	guides   []string
	skipped  []api.Dropped // by the command that has read it
	account  *iptv.Account // nil: none is known
}

// login returns the location's Xtream login, which may be in the URL of an M3U list.
func (p location) login() (iptv.Login, bool) {
	if p.Username != "" {
		return iptv.Login{Server: p.URL, Username: p.Username, Password: p.Password}, true
	}
	return iptv.LoginOf(p.URL)
}

func fetch(ctx context.Context, from location, encoding string, rules input.Rules) (l list, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	l = list{from: from, complete: true}
	ctx = l.noteOutside(ctx)
	from.URL = iptv.Address(from.URL) + rules.Options
	if from.Username == "" {
		if l.entries, l.guess, err = iptv.Fetch(ctx, from.URL, encoding, maxFetched, rules); err == nil {
			l.guides = iptv.Guides(l.entries, nil)
			l.findAccount(ctx, rules)
		}
		return l, err
	}
	login, _ := from.login()
	login.Rules, login.Encoding = rules, encoding
	account, err := login.Account(ctx)
	if err != nil {
		return l, err
	}
	l.account = &account
	l.entries, l.guess, err = login.Channels(ctx, account, maxFetched)
	return l, err
}

// findAccount requests the EPG and the limit of an M3U list that comes from an Xtream server. Not all of those have the
// API, so a failure leaves the two as they were.
func (l *list) findAccount(ctx context.Context, rules input.Rules) {
	login, ok := l.from.login()
	if !ok {
		return
	}
	login.Server, login.Rules = iptv.Address(login.Server)+rules.Options, rules
	ctx, cancel := context.WithTimeout(ctx, accountWithin)
	defer cancel()
	if account, err := login.Account(ctx); err == nil {
		l.account = &account
	}
}
