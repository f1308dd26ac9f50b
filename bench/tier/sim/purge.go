package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/cluster"
)

// recordPurge is the kind of a purge among the records of a scenario's cluster. Its
// payload is a letter for the sort of purge, "!" if it is soft, and the value.
const recordPurge = 1

var purgeScopes = map[string]cache.Scope{"everything": cache.Everything, "url": cache.URL, "prefix": cache.Prefix, "tag": cache.Tag}

// purge EDGE SCOPE [VALUE] [soft=yes] [within=2s]: that edge is told, and all that is
// said within that time of who has applied it.
func (w *world) purge(l line) (string, error) {
	n, scope := w.edge(l.word(1)), l.word(2)
	if _, known := purgeScopes[scope]; n == nil || !known {
		return "", fmt.Errorf("purge EDGE everything|url|prefix|tag [VALUE]")
	}
	within := 2 * time.Second
	if s := l.opts["within"]; s != "" {
		var err error
		if within, err = time.ParseDuration(s); err != nil {
			return "", err
		}
	}
	payload := scope[:1]
	if l.opts["soft"] != "" {
		payload += "!"
	}
	ctx, cancel := context.WithTimeout(w.ctx, within)
	defer cancel()
	r, err := n.cluster.Issue(ctx, recordPurge, []byte(payload+l.word(3)))
	if err != nil {
		return "", err
	}
	var done, left []string
	for _, a := range n.cluster.Await(ctx, r) {
		if a.Done {
			done = append(done, a.Member)
		} else {
			left = append(left, a.Member)
		}
	}
	out := "applied by " + strings.Join(done, " ")
	if left != nil {
		out += ", not yet by " + strings.Join(left, " ")
	}
	return out, nil
}

// applyPurge applies what the ledger brings.
func (n *edgeNode) applyPurge(r cluster.Record) {
	p, text := cache.Purge{}, string(r.Payload)
	for name, scope := range purgeScopes {
		if name[:1] == text[:1] {
			p.Scope = scope
		}
	}
	p.Value, p.Soft = strings.CutPrefix(text[1:], "!")
	if err := n.cache.Purge(p); err != nil {
		panic(err)
	}
}
