package profiles

import (
	"context"
	"errors"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// PeerHandler returns what serves the other origin of a pair the rows that have changed.
func (s *Server) PeerHandler() web.Handler {
	return profile.Handler(func(ctx context.Context, c *profile.Call) (profile.Reply, error) {
		switch {
		case s.o.Database != nil:
		case c.Op == profile.Pull:
			return s.pageAfter(ctx, c.Cursor)
		case c.Op == profile.PullNotes && s.activity != nil:
			rows, next, err := s.activity.file.Scan(ctx, c.Cursor, false)
			return profile.Reply{Notes: notesOf(rows), Cursor: next}, err
		}
		return profile.Reply{}, profile.ErrUnknownOp
	})
}

// pageAfter returns the changes that follow a cursor, and names this origin if they are the last.
func (s *Server) pageAfter(ctx context.Context, cursor string) (profile.Reply, error) {
	rows, next, err := s.o.File.Scan(ctx, cursor, false)
	page := profile.Reply{Changes: changesOf(rows), LastPlaybacks: lastRowsOf(rows), Cursor: next}
	if err == nil && len(rows) > 0 {
		rows, _, err = s.o.File.Scan(ctx, next, true)
	}
	if len(rows) == 0 {
		page.Store = s.run
	}
	return page, err
}

// pull merges what has changed at the other origin of a pair. That pulls the result, and then finds nothing new in it.
func (s *Server) pull(ctx context.Context) error { return s.pullAll(ctx, s.pullPage) }

func (s *Server) pullAll(ctx context.Context, pullPage func(context.Context, web.Handler) (more bool, err error)) error {
	if s.o.Database != nil || s.o.Peer == nil {
		return nil
	}
	for peer := s.o.Peer(); peer != nil; peer = s.o.Peer() {
		if more, err := pullPage(ctx, peer); !more || err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) pullPage(ctx context.Context, peer web.Handler) (more bool, err error) {
	return s.pullInto(ctx, s.o.File, peer, profile.Pull, func(ctx context.Context, page profile.Reply) error {
		return errors.Join(s.take(ctx, page.Changes), s.last.take(ctx, page.LastPlaybacks))
	})
}

// pullInto has take store the peer's page that follows the cursor in a file.
func (s *Server) pullInto(ctx context.Context, file *records.TableFile, peer web.Handler, op profile.Op,
	take func(context.Context, profile.Reply) error) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	cursor, err := file.PeerCursor(ctx)
	if err != nil {
		return false, err
	}
	page, err := profile.Send(ctx, peer, "", &profile.Call{Op: op, Cursor: cursor})
	if err != nil { // the peer warns of its own store, and the pair of a peer that is away
		s.faults.Logger(s.o.Log, string(op), "", time.Hour).Info("the other origin does not send viewers' profiles or playbacks, retrying", "error", err)
		return false, nil
	}
	if page.Cursor == cursor || page.Cursor == "" {
		s.noteStep(page.Store)
		return false, nil
	}
	if err := take(ctx, page); err != nil {
		return false, err
	}
	s.noteStep(page.Store)
	return true, file.SavePeerCursor(ctx, page.Cursor)
}
