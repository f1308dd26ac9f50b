package policy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"weir/internal/transport/web"
)

const maxRules = 16 << 20 // bytes

// A Shared is the rules of a config file as a collection that both origins of a pair have (origin.Shared).
type Shared struct {
	p        *Policy
	rendered atomic.Pointer[rendered]
}

type rendered struct {
	from   *settings
	text   []byte
	digest string
}

// NewShared returns what keeps a policy the same in a pair.
func NewShared(p *Policy) *Shared { return &Shared{p: p} }

func (s *Shared) render() *rendered {
	r, now := s.rendered.Load(), s.p.current.Load()
	if r == nil || r.from != now {
		text, _ := json.Marshal(now.own) // they are texts
		r = &rendered{now, text, fmt.Sprintf("%.8x", sha256.Sum256(text))}
		s.rendered.Store(r)
	}
	return r
}

// Name returns the name of the collection.
func (*Shared) Name() string { return "encryption settings" }

// Digest changes with this origin's rules.
func (s *Shared) Digest() string { return s.render().digest }

// Serve responds to the other origin's Pull.
func (s *Shared) Serve(context.Context, *web.Request) (*web.Response, error) {
	return web.NewResponse(http.StatusOK, web.Bytes(s.render().text), "Content-Type", "application/json"), nil
}

// Pull puts the other origin's rules in force beside this one's.
func (s *Shared) Pull(ctx context.Context, peer web.Handler) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/"})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("the other origin responds with status %d", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxRules)
	if err != nil {
		return err
	}
	var theirs Rules
	if err := json.Unmarshal(text, &theirs); err != nil {
		return err
	}
	s.p.Learn(theirs)
	return nil
}

// Warning returns how the other origin could serve in the clear what this one protects, or "".
func (s *Shared) Warning() string {
	now := s.p.current.Load()
	if len(now.others) == 0 {
		return ""
	}
	for _, subject := range slices.Sorted(maps.Keys(now.files)) {
		if own, theirs := now.own.Of(subject), now.others[0].Of(subject); own != theirs {
			return fmt.Sprintf("the config files of the pair differ: the encryption of %s is %s here and %s there. Both origins use %s, but one that starts alone uses its own file",
				Name(subject), SchemeName(own), SchemeName(theirs), SchemeName(now.files[subject]))
		}
	}
	return ""
}
