package secrets

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

const (
	// maxCounting bounds the secrets of a kind that count at once. Each costs an edge memory, or time for each packet.
	maxCounting = 3
	maxGrace    = 366 * 24 * time.Hour
	// applyWithin is how long after its time a change is in force on all nodes.
	applyWithin = 1500 * time.Millisecond
)

// List returns the secrets of all nodes that this one reaches.
func (k *Keeper) List(ctx context.Context) api.Secrets { return api.Secrets{Nodes: k.tell(ctx)} }

// A change is an operator's request about one secret.
type change struct {
	secret.Replacement
	name  string
	text  string // as this node's config has it
	grace time.Duration
	force bool
}

func (k *Keeper) changeOf(name string, req api.SecretRequest) (*change, error) {
	of := secret.Named(name)
	if of == nil || of.Replacement == nil {
		return nil, api.BadRequest("%.40q is no secret that can be replaced: there are %s", name, strings.Join(secret.Names(), ", "))
	}
	c := &change{Replacement: *of.Replacement, name: name, force: req.Force}
	if req.Grace != nil {
		c.grace = req.Grace.Duration()
	}
	if c.grace < 0 || c.grace > maxGrace {
		return nil, api.Invalid("grace", "must be from 0 to 366 days")
	}
	if c.grace > 0 && c.Fixed {
		return nil, api.Invalid("grace", "the secret %s has none, since its successor takes over at once", name)
	}
	if r := k.o.Recorded[name]; r != nil && len(r.Generations()) > 0 {
		return c, nil
	}
	for _, h := range k.o.Held() {
		if h.Kind == name && h.Text != "" && (name != api.SecretLinks || h.Text != publicHalf(h.Text)) {
			c.text = h.Text
			return c, nil
		}
	}
	return nil, refusal("this node has no secret %s that it can replace: %s", name, c.Missing)
}

func refusal(format string, args ...any) error {
	return api.Errorf(http.StatusConflict, "not_replaced", format, args...)
}

// Replace replaces a secret on all nodes that this one reaches. It looks at them, offers them a new secret, and has that
// take over only when all accept it.
func (k *Keeper) Replace(ctx context.Context, name string, req api.SecretRequest) (none api.Secrets, _ error) {
	k.changing.Lock()
	defer k.changing.Unlock()
	c, err := k.changeOf(name, req)
	if err != nil {
		return none, err
	}
	if r := k.o.Recorded[name]; r != nil {
		return k.renew(ctx, r)
	}
	if req.Grace == nil {
		c.grace = c.Grace
	}
	nodes := k.tell(ctx) // this node catches up too
	r, err := k.offer(c)
	if err == nil {
		err = c.check(nodes, r.Old, "")
	}
	if err != nil {
		return none, err
	}
	if err := k.o.Ledger.merge([]replacement{r}); err != nil { // or the others would keep an offer that is never decided
		return none, refusal("nothing was changed: %w", err)
	}
	nodes = k.tell(ctx, r)
	if err := c.check(nodes, r.Old, r.New); err != nil {
		return none, err
	}
	r.From = time.Now().UTC().Truncate(time.Second) // it is a date of media too
	for _, n := range nodes {
		if s := secretOf(n, name, r.Old); s != nil && s.Earliest.After(r.From) {
			r.From = s.Earliest.UTC()
		}
	}
	grace := max(c.grace, c.Least)
	r.Until = r.From.Add(grace)
	if c.Late {
		r.From = r.From.Add(grace / 2)
	}
	if c.Fixed {
		r.Until = r.From
	}
	out, err := k.decide(ctx, c, r.New, r)
	if err != nil || !c.Shown {
		return out, err
	}
	return k.awaitTakeover(ctx, c, r)
}

// awaitTakeover reports on the nodes once they use a new secret. It hands that out if this node's file lacks it.
func (k *Keeper) awaitTakeover(ctx context.Context, c *change, r replacement) (api.Secrets, error) {
	backoff.Sleep(ctx, time.Until(r.From)+applyWithin)
	out, err := k.decide(ctx, c, r.New, r)
	if err != nil {
		return out, err
	}
	if own := secretOf(out.Nodes[0], c.name, r.New); own != nil && (own.Outdated || own.File == "") {
		out.Token = k.o.Ledger.inUse(c.name, c.text)
	}
	return out, nil
}

// offer returns a replacement of the secret that is in use.
func (k *Keeper) offer(c *change) (replacement, error) {
	now := time.Now()
	s := k.o.Ledger.succession(c.name, c.text, now)
	last := s.terms[len(s.terms)-1]
	switch {
	case now.Before(last.from):
		return replacement{}, refusal("the secret %s was just replaced, and the new one takes over at %s: try again then", c.name, last.from.UTC().Format(time.RFC3339))
	case len(s.counting(now)) >= maxCounting && len(s.offers) > 0:
		return replacement{}, refusal("the nodes still accept the secrets of attempts that have failed: try again in %v", offerLife)
	case len(s.counting(now)) >= maxCounting:
		return replacement{}, refusal("%d secrets count already: run weir secret end %s first", maxCounting, c.name)
	}
	made := now.UTC()
	for _, r := range s.replacements { // another node's clock may be ahead
		if !made.After(r.Made) {
			made = r.Made.Add(time.Millisecond)
		}
	}
	return offer(c.name, last.text, made)
}

// End shortens the time in which the former secrets of a kind count.
func (k *Keeper) End(ctx context.Context, name string, req api.SecretRequest) (none api.Secrets, _ error) {
	k.changing.Lock()
	defer k.changing.Unlock()
	c, err := k.changeOf(name, req)
	if err != nil {
		return none, err
	}
	nodes, now := k.tell(ctx), time.Now().UTC()
	s := k.o.Ledger.succession(name, c.text, now)
	running := slices.DeleteFunc(s.replacements, func(r replacement) bool { return !r.decided() || r.over(now) })
	if len(running) == 0 {
		return api.Secrets{Nodes: nodes}, nil
	}
	if err := c.refuse(silent(nodes)); err != nil {
		return none, err
	}
	for i := range running {
		r := &running[i]
		r.Until = now.Add(c.grace)
		if c.Late && now.Before(r.From) {
			r.From = now
		}
		if settled := r.From.Add(c.Least); r.Until.Before(settled) {
			r.Until = settled
		}
	}
	return k.decide(ctx, c, s.terms[len(s.terms)-1].id, running...)
}

// decide gives replacements their times on all nodes. id is that of the newest secret.
func (k *Keeper) decide(ctx context.Context, c *change, id string, all ...replacement) (api.Secrets, error) {
	if err := k.o.Ledger.merge(all); err != nil {
		return api.Secrets{}, refusal("nothing was changed: %w", err)
	}
	out := api.Secrets{Nodes: k.tell(context.WithoutCancel(ctx), all...)} // an operator who leaves must not stop it halfway
	for _, n := range out.Nodes {
		has := slices.ContainsFunc(n.Secrets, func(s api.Secret) bool { return s.Name == c.name && s.Obstacle == "" })
		switch s := secretOf(n, c.name, id); {
		case n.Error != "":
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s has not taken the change, and catches up when it can (%s)", n.Name, n.Error))
		case s == nil && has && c.name != api.SecretAdmin: // each machine may have its own
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s has another secret %s, which stays as it is", n.Name, c.name))
		case s != nil && s.SharedWith != "":
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s uses the new secret, but leaves %s as it is, because %s names it too: give each key a copy of its own, "+
				"and run weir secret save there", n.Name, s.File, s.SharedWith))
		case s != nil && s.Outdated:
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s uses the new secret, but may not write it to %s: run sudo weir secret save there", n.Name, s.File))
		}
	}
	return out, nil
}

// secretOf returns the secret of a node for which the one with an ID counts; nil: it has none.
func secretOf(n api.NodeSecrets, name, id string) *api.Secret {
	for i, s := range n.Secrets {
		if s.Name == name && (s.ID == id || slices.ContainsFunc(s.Others, func(t api.SecretTerm) bool { return t.ID == id })) {
			return &n.Secrets[i]
		}
	}
	return nil
}

func silent(nodes []api.NodeSecrets) (problems []string) {
	for _, n := range nodes {
		if n.Error != "" {
			problems = append(problems, n.Name+": "+n.Error)
		}
	}
	return problems
}

// check returns why the secret with the ID old cannot be replaced. offered is the ID of its successor; "": there is none yet.
func (c *change) check(nodes []api.NodeSecrets, old, offered string) error {
	problems := silent(nodes)
	var parts []string
	for _, n := range nodes {
		uses := slices.ContainsFunc(n.Parts, func(part string) bool { return slices.Contains(c.Users, part) })
		if uses && !slices.Contains(n.Replaces, c.name) {
			problems = append(problems, n.Name+": it runs an older weir")
		}
		s := secretOf(n, c.name, old)
		if s == nil {
			continue
		}
		parts = append(parts, n.Parts...)
		hindered := func(o api.Secret) bool { return o.Name == s.Name && o.ID == s.ID && o.Obstacle != "" }
		if i := slices.IndexFunc(n.Secrets, hindered); i >= 0 {
			problems = append(problems, n.Name+": "+n.Secrets[i].Obstacle)
		} else if offered != "" && n.Error == "" && secretOf(n, c.name, offered) == nil {
			problems = append(problems, n.Name+": it does not accept the new secret")
		}
	}
	for _, part := range c.Needs {
		if !slices.Contains(parts, part) {
			problems = append(problems, "this node reaches no "+part+" that has the secret: use weir serve, or an edge that has admin.origins")
		}
	}
	return c.refuse(problems)
}

func (c *change) refuse(problems []string) error {
	if len(problems) == 0 || c.force {
		return nil
	}
	return refusal("nothing was changed, because viewers could be refused (%s): settle that, or go on with --force", strings.Join(problems, "; "))
}

// ReplacedAfter reports whether a secret of a kind was made after a time, and has replaced another or is about to.
// So is one in the records that has not been made yet.
func (k *Keeper) ReplacedAfter(kind string, t time.Time) bool {
	if r := k.o.Recorded[kind]; r != nil {
		all := r.Generations()
		return len(all) == 0 || all[0].Made.After(t)
	}
	return slices.ContainsFunc(k.o.Ledger.list(), func(r replacement) bool { return r.Kind == kind && r.decided() && r.Made.After(t) })
}

// HasFormer reports whether a secret of a kind that was replaced still counts.
func (k *Keeper) HasFormer(kind string) bool { return k.o.Ledger.formers(kind, time.Now()) > 0 }

// InUse returns the secret that is in use in the place of one.
func (k *Keeper) InUse(kind, text string) string { return k.o.Ledger.inUse(kind, text) }

// IsSuccessor reports whether a secret has replaced another.
func (k *Keeper) IsSuccessor(kind, text string) bool {
	id := idOf(kind, text)
	return slices.ContainsFunc(k.o.Ledger.list(), func(r replacement) bool { return r.Kind == kind && r.New == id })
}
