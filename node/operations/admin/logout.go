package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/internal/control/logouts"
)

// byToken returns a login that stands for an admin token.
func byToken(t Token, expires time.Time) logouts.Login {
	return logouts.Login{Holder: api.TokenLabel + t.Name, Secret: t.Secret, Expires: expires}
}

// byOperator returns a login by password. No operator has a space in their name, as the label of a token has.
func (g *guard) byOperator(name string, expires time.Time) logouts.Login {
	signer, _ := g.access().passwordSigner() // without one there is no such login
	return logouts.Login{Holder: name, Secret: signer.Secret, Expires: expires}
}

// loginsOf returns the logins that a caller with a label may have, if they expire at that time.
func (g *guard) loginsOf(label string, expires time.Time) (all []logouts.Login) {
	if !strings.HasPrefix(label, api.TokenLabel) {
		return []logouts.Login{g.byOperator(label, expires)}
	}
	for _, t := range g.loginTokens() {
		if api.TokenLabel+t.Name == label {
			all = append(all, byToken(t, expires))
		}
	}
	return all
}

// logOut ends the login that a request shows. It returns 202 unless all linked nodes have confirmed that.
func (l *logins) logOut(r *http.Request) (int, any, error) {
	by := callerOf(r)
	if !by.login {
		return 0, nil, api.BadRequest("only a login can log out: to end a lasting token, replace it")
	}
	done := l.guard.logouts.End(r.Context(), by.signed)
	out := api.LoggedOut{Caller: by.Caller, Unconfirmed: slices.Sorted(maps.Keys(done.Unconfirmed))}
	var doubts, silent []string
	if done.Unsaved != nil {
		doubts = append(doubts, fmt.Sprintf("works again after a restart of the node (%v)", done.Unsaved))
	} else if done.Forgettable {
		doubts = append(doubts, "works again after a restart of the node, which has no directory (store.dir, cluster.state_dir or encoder.channels_file)")
	}
	for _, name := range out.Unconfirmed {
		silent = append(silent, fmt.Sprintf("%s (%v)", name, done.Unconfirmed[name]))
	}
	if len(silent) > 0 {
		doubts = append(doubts, "may work at these nodes until they can be told: "+abridge.List(silent, 5))
	}
	if len(doubts) > 0 {
		out.Warning = "the login has ended, but " + strings.Join(doubts, ", and ")
	}
	if done.Unsaved != nil {
		return 0, nil, errors.New(out.Warning)
	}
	return appliedStatus(len(silent) == 0), out, nil
}

// logoutRoutes returns the API for the edges that have this node among their admin.origins.
func logoutRoutes(k *logouts.Keeper) []Route {
	list := func(r *http.Request) (int, any, error) {
		return okWith(k.Exchange(api.Logouts{Digest: r.URL.Query().Get("digest")}))
	}
	pass := func(r *http.Request) (int, any, error) {
		var theirs api.Logouts
		if err := api.ReadBody(r, &theirs); err != nil {
			return 0, nil, err
		}
		if callerOf(r).ReadOnly {
			return okWith(k.ExchangeWithReader(theirs))
		}
		return okWith(k.Exchange(theirs))
	}
	return []Route{{"listLogouts", list}, {"passLogouts", pass}}
}

// links returns those of [Options.Links], and those to admin.origins if the edge has a token for them.
func (a *Server) links(all bool) map[string]logouts.Link {
	links := a.o.Links(all)
	if a.o.Origins == nil {
		return links
	}
	if o := a.o.Origins(); o.Token != "" {
		for _, origin := range o.URLs {
			links["origin "+origin] = o.linkTo(strings.TrimRight(origin, "/"))
		}
	}
	return links
}

func (o Origins) linkTo(origin string) logouts.Link {
	return logouts.Link{OneWay: true, Send: func(ctx context.Context, own api.Logouts) (theirs api.Logouts, _ error) {
		f, err := api.JSONPost(api.LogoutsPath, own)
		if len(own.Logouts) == 0 { // it changes nothing there, and must not fill the log
			f = api.Forwarded{Method: http.MethodGet, Target: api.LogoutsPath + "?digest=" + url.QueryEscape(own.Digest)}
		}
		if err == nil {
			_, err = o.send(ctx, origin, f, &theirs)
		}
		if web.ReasonOf(err) == "no_such_path" {
			err = logouts.ErrEarlierRelease
		}
		return theirs, err
	}}
}
