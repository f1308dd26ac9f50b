package reports

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/api"
	"weir/internal/web"
)

// OriginPath is where an origin takes the reports of its edges and encoders.
const OriginPath = "/-/reports"

const (
	// credentialField proves that a request comes from a node. The pull key does not, since a CDN adds it to viewers' requests.
	credentialField = "Weir-Report-Credential"
	// greeting is the ID in the response to a probe.
	greeting = "weir takes reports"
	// probeAgain is how long a server is left alone that takes no reports.
	probeAgain = time.Minute

	maxPost     = 32 << 10 // bytes
	maxWarnings = 16 << 10 // bytes of those, as JSON
	maxSenders  = 2048
)

// An originState is what a node knows of an origin. It posts only after a probe, since the server may be another company's.
type originState struct {
	takes     bool
	nextProbe time.Time
}

func (x *Exchange) postToAll(ctx context.Context, own *report, origins map[string]web.Handler, secrets []string) {
	states := make(map[string]*originState, len(origins))
	var calls sync.WaitGroup
	for name, origin := range origins {
		state := cmp.Or(x.origins[name], new(originState))
		states[name] = state
		calls.Go(func() {
			if err := state.post(ctx, origin, *own, secrets); err != nil {
				x.o.Log.Debug("an origin has not taken this node's report", "origin", name, "error", err) // others warn that it is away
			}
		})
	}
	calls.Wait()
	x.origins = states
}

func (s *originState) post(ctx context.Context, origin web.Handler, own report, secrets []string) error {
	if time.Now().Before(s.nextProbe) {
		return nil
	}
	if !s.takes {
		r, status, err := fetch(ctx, origin, &web.Request{Method: http.MethodGet, Path: OriginPath, Header: credentials(secrets)})
		if err != nil || r.ID != greeting {
			if status != 0 && status < http.StatusInternalServerError {
				s.nextProbe = time.Now().Add(probeAgain)
			}
			return err
		}
	}
	own.Warnings = shortened(own.Warnings)
	text, err := json.Marshal(own)
	if err != nil {
		return err
	}
	header := credentials(secrets)
	header.Set("Content-Type", "application/json")
	header.Set("Content-Length", strconv.Itoa(len(text)))
	_, _, err = fetch(ctx, origin, &web.Request{Method: http.MethodPost, Path: OriginPath, Header: header, Body: bytes.NewReader(text)})
	s.takes = err == nil
	return err
}

// shortened returns as many warnings as fit into a post.
func shortened(all []string) []string {
	size := 0
	for i, warning := range all {
		text, _ := json.Marshal(warning) // it is a string
		size += len(text) + len(",")
		if size > maxWarnings {
			return append(all[:i:i], fmt.Sprintf("it has %d more warnings (weir status on its machine)", len(all)-i))
		}
	}
	return all
}

// credentials returns a header that proves each secret. An origin needs to share only one, so a node with a wrong one is heard.
func credentials(secrets []string) (h web.Header) {
	var all []string
	for _, secret := range secrets {
		all = append(all, credential(secret))
	}
	if all != nil {
		h.Set(credentialField, strings.Join(all, " "))
	}
	return h
}

func credential(secret string) string {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("weir reports"))
	return hex.EncodeToString(h.Sum(nil))
}

// Proves reports whether a request comes from a node that has one of the secrets.
func Proves(req *web.Request, secrets []string) bool {
	if req.Header.Has("CDN-Loop") {
		return false
	}
	sent := strings.Fields(req.Header.Get(credentialField))
	return slices.ContainsFunc(secrets, func(secret string) bool {
		want := []byte(credential(secret))
		return secret != "" && slices.ContainsFunc(sent, func(got string) bool { return hmac.Equal([]byte(got), want) })
	})
}

// ServeOrigin responds to an edge or an encoder at [OriginPath]. The caller verifies that node. No response has traits.
func (x *Exchange) ServeOrigin(req *web.Request) (*web.Response, error) {
	if req.Method == http.MethodPost && req.Body != nil {
		if err := x.take(req); err != nil {
			return nil, err
		}
	} else if req.Query == queryAll {
		return respond(x.overview())
	}
	return respond(&report{Machine: api.Machine{ID: greeting}})
}

func (x *Exchange) take(req *web.Request) error {
	r := &report{received: time.Now(), posted: true}
	if err := json.NewDecoder(io.LimitReader(req.Body, maxPost)).Decode(r); err != nil {
		return api.BadRequest("the report cannot be read, or has more than %d KiB: %w", maxPost>>10, err)
	}
	sender := r.Name + " at " + req.Remote.Addr().Unmap().String()
	if r.Name == api.PartEncoder { // all have that name
		r.Name = sender
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.heard[sender] == nil && len(x.heard) >= maxSenders {
		return web.Errorf(http.StatusTooManyRequests, "the origin has the reports of %d nodes already", maxSenders)
	}
	x.heard[sender] = r
	return nil
}
