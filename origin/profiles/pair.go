package profiles

import (
	"context"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
)

// PeerHandler returns what serves the other origin of a pair the rows that have changed.
func (s *Server) PeerHandler() web.Handler {
	return profile.Handler(func(ctx context.Context, c *profile.Call) (profile.Reply, error) {
		if c.Op != profile.Pull || s.o.Database != nil {
			return profile.Reply{}, profile.ErrUnknownOp
		}
		rows, next, err := s.o.File.Scan(ctx, c.Cursor, false)
		return profile.Reply{Changes: changesOf(rows), Notes: notesOf(rows), Cursor: next}, err
	})
}

// pull merges what has changed at the other origin of a pair. That pulls the result, and then finds nothing new in it.
func (s *Server) pull(ctx context.Context) error {
	if s.o.Database != nil || s.o.Peer == nil {
		return nil
	}
	for peer := s.o.Peer(); peer != nil; peer = s.o.Peer() {
		if more, err := s.pullPage(ctx, peer); !more || err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) pullPage(ctx context.Context, peer web.Handler) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	cursor, err := s.o.File.PeerCursor(ctx)
	if err != nil {
		return false, err
	}
	page, err := profile.Send(ctx, peer, "", &profile.Call{Op: profile.Pull, Cursor: cursor})
	if err != nil { // the peer warns of its own store, and the pair of a peer that is away
		s.faults.Logger(s.o.Log, "peer", "", time.Hour).Info("the other origin does not send viewers' profiles, retrying", "error", err)
		return false, nil
	}
	if page.Cursor == cursor || page.Cursor == "" {
		return false, nil
	}
	if _, err := s.takeBatch(ctx, page.Changes, page.Notes); err != nil {
		return false, err
	}
	return true, s.o.File.SavePeerCursor(ctx, page.Cursor)
}
