package storemove

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
)

// PeerPath is where an origin serves the other one of its pair. The caller of [Mover.Serve] verifies that origin.
const PeerPath = "/-/store-move"

const (
	maxMessage  = 16 << 10
	peerTimeout = 12 * time.Second // longer than a connection to a database takes to fail
)

// A standing is what an origin reports of its move.
type standing struct {
	Name     string `json:"name"`  // in its service; "": it belongs to none
	Named    bool   `json:"named"` // it knows that the service has a database
	Ready    bool   `json:"ready"`
	Database string `json:"database,omitempty"` // the ID of the one that it runs with
	Reached  string `json:"reached,omitempty"`  // the ID of the one in the request
	Fault    string `json:"fault,omitempty"`
}

// settled reports whether the origin serves with a database.
func (s standing) settled() bool { return s.Database != "" && s.Ready }

func (m *Mover) standing(ctx context.Context) standing {
	s := standing{Named: m.named() != "", Ready: m.o.Ready()}
	if m.o.URL != "" {
		s.Database = m.o.ID()
	}
	if fault := m.fault.Load(); fault != nil {
		s.Fault = *fault
	}
	if service := m.o.Service(); service != nil {
		list, _ := service.List(ctx) // it has the name even if the records cannot be read
		s.Name = list.Self
	}
	return s
}

// Serve responds with the origin's standing. If the body has the URL of a database, the origin tries to reach that.
func (m *Mover) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	s := m.standing(ctx)
	if req.Method == http.MethodPost && req.Body != nil {
		var err error
		if s.Reached, err = reach(ctx, req.Body); err != nil {
			s.Fault = err.Error()
		}
	}
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), nil
}

// reach returns the ID of the database whose URL is in a body.
func reach(ctx context.Context, body io.Reader) (id string, _ error) {
	url, err := io.ReadAll(io.LimitReader(body, maxMessage))
	if err != nil {
		return "", err
	}
	db, err := postgres.Open(ctx, postgres.Options{URL: string(url)})
	if err != nil {
		return "", err
	}
	defer db.Close()
	return db.ID(), nil
}

// ask requests the other origin's standing, and has it reach a database unless url is "".
func ask(ctx context.Context, peer web.Handler, url string) (s standing, _ error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	req := &web.Request{Method: http.MethodGet, Path: PeerPath}
	if url != "" {
		req.Method, req.Body = http.MethodPost, strings.NewReader(url)
	}
	text, _, err := web.Fetch(ctx, peer, req, maxMessage)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// checkPeer returns why the other origin, if there is one, could not follow into the database with that ID.
func (m *Mover) checkPeer(ctx context.Context, url, id string) error {
	peer := m.o.Peer()
	if peer == nil {
		return nil
	}
	theirs, err := ask(ctx, peer, url)
	switch {
	case err != nil && m.o.URL != "": // it learns the URL when it returns, and weir leave would need the database
	case err != nil:
		return refusal("the other origin has to move too, and cannot be asked: %v. Bring it back, or remove it with weir leave", err)
	case theirs.Name == "" || m.standing(ctx).Name == "":
		return refusal("config files have set up this pair: " + byHand)
	case theirs.Reached == "":
		return refusal("origin %s cannot use the database: %s", theirs.Name, theirs.Fault)
	case theirs.Reached != id:
		return refusal("origin %s reaches another database by this URL: name a host that is the same for both origins", theirs.Name)
	case theirs.Database != "" && theirs.Database != id && theirs.Database != m.standing(ctx).Database:
		return refusal("origin %s uses another database already: name that one", theirs.Name)
	}
	return nil
}
