package membership

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// adminTokenPath is where an origin fetches the admin token from another.
const adminTokenPath = "/v1/admin-token"

// A tokenReplacement is the record of the last new admin token. The token itself is in no record, since encoders can read those.
type tokenReplacement struct {
	Digest string `json:"digest"` // "": the token was never replaced
	Former string `json:"former"`
	On     string `json:"on"` // the name of the origin that has had it first

	version int64
}

// tokenDigest returns what only origins can compute, so that it does not help to guess a weak token.
func (s *state) tokenDigest(token string) string {
	mac := hmac.New(sha256.New, s.firstKey())
	mac.Write([]byte("weir admin token " + token))
	return hex.EncodeToString(mac.Sum(nil)[:tunnel.FingerprintSize])
}

// adminToken gives all origins the admin token that has replaced the former one at any of them.
type adminToken struct {
	store    *store
	registry *registry // nil: the machine is no origin
	origin   *Origin
	dir      string
	ledger   Ledger
	log      *slog.Logger
}

// announceAdminToken records that this origin has another admin token than before. The caller holds tk.store.changing.
func (tk *adminToken) announceAdminToken(ctx context.Context) error {
	s := tk.store.state.Load()
	own := s.tokenDigest(tk.origin.Config().Edge.Admin.Token)
	if own == s.TokenDigest || s.hasLeft() {
		return nil
	}
	if last := tk.registry.tokenReplacement(); s.TokenDigest != "" && last.Digest != own {
		next := tokenReplacement{Digest: own, Former: s.TokenDigest, On: s.Self.Name, version: last.version}
		if tk.ledger != nil && tk.ledger.IsSuccessor(api.SecretAdmin, tk.origin.Config().Edge.Admin.Token) {
			next.On = "another origin" // all announce it at once, and the same record is no conflict
		}
		if err := tk.registry.write(ctx, next.change()); err != nil {
			return err
		}
		tk.log.Info("the admin token was replaced, and the other origins take the new one")
	}
	return tk.store.change(func(s *state) { s.TokenDigest = own })
}

// followAdminToken takes the admin token that another origin has announced.
func (tk *adminToken) followAdminToken(ctx context.Context, c *client) error {
	s, last, admin := tk.store.state.Load(), tk.registry.tokenReplacement(), tk.origin.Config().Edge.Admin
	own, file := s.tokenDigest(admin.Token), keyPath(tk.dir, config.AdminTokenFile)
	switch {
	case last.Digest == "", last.Digest == own, own != s.TokenDigest: // in the last case this origin has yet to announce its own
		return nil
	case admin.TokenFile != file && own == last.Former:
		return fmt.Errorf("%s has a new one: put that into %s (edge.admin.token_file), and reload", last.On, admin.TokenFile)
	case admin.TokenFile != file:
		return nil
	}
	var token string
	if err := c.call(ctx, s.contacts(), adminTokenPath, last.Digest, &token); err != nil {
		return fmt.Errorf("no origin sends the new one of %s, so replace it again if that is lost: %w", last.On, err)
	}
	if s.tokenDigest(token) != last.Digest {
		return errors.New("an origin has sent another token than the records name")
	}
	tk.store.changing.Lock()
	defer tk.store.changing.Unlock()
	if err := writeFile(file, []byte(token+"\n")); err != nil {
		return err
	}
	if err := tk.store.change(func(s *state) { s.TokenDigest, s.ReceivedToken = last.Digest, last.version }); err != nil {
		return err
	}
	tk.log.Info("this origin has taken the new admin token", "node", last.On)
	return nil
}

// sendAdminToken gives another origin the admin token with a digest.
func (tk *adminToken) sendAdminToken(_ context.Context, sender, digest string) (string, error) {
	if from, _ := tk.registry.machine(sender); from.State != api.MachineJoined {
		return "", api.Errorf(http.StatusForbidden, reasonRole, "an origin gets the admin token once its join is complete")
	}
	token := tk.origin.Config().Edge.Admin.Token
	if tk.store.state.Load().tokenDigest(token) != digest {
		return "", api.Errorf(http.StatusNotFound, reasonUnknown, "this origin does not have that admin token")
	}
	return token, nil
}
