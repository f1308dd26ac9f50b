package profiles

import (
	"context"
	"strings"
	"time"
	"unicode"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/viewerapi"
)

const (
	maxItems   = 100 // of one request
	maxText    = 200 // bytes
	maxSeconds = 1e10
	maxAhead   = 5000 // milliseconds by which a device's clock may be ahead
)

func (s *Service) getMemory(ctx context.Context, c *call) (any, error) {
	waiting := s.queue.of(c.account.ID()) // first, since it may leave the queue after the origin has read
	h, err := s.reader.household(ctx, c.account.ID())
	if err != nil {
		return nil, err
	}
	if !h.Has(c.profile) {
		return nil, profile.ErrNoProfile
	}
	h.Merge(waiting)
	return viewerapi.StoredMemory{Memory: s.offered(h.Profiles[c.profile].Memory), Clock: viewerapi.Clock{Now: time.Now().UnixMilli()}}, nil
}

// offered returns a memory without its history while that is off.
func (s *Service) offered(m viewerapi.Memory) viewerapi.Memory {
	if !s.o.Settings().History {
		m.History = nil
	}
	return m
}

func (s *Service) changeMemory(_ context.Context, c *call) (any, error) {
	var m viewerapi.Memory
	if err := c.decode(&m); err != nil {
		return nil, err
	}
	clock := viewerapi.Clock{Now: time.Now().UnixMilli()}
	if err := normalize(&m, clock.Now); err != nil {
		return nil, err
	}
	m = s.offered(m)
	if !s.o.Settings().Serve {
		if m.Cleared == 0 {
			return nil, errOff
		}
		m = viewerapi.Memory{Cleared: m.Cleared} // a history from before can still be deleted
	}
	if len(m.History)+len(m.Favourites) == 0 && m.Languages.At == 0 && m.Cleared == 0 {
		return clock, nil
	}
	return clock, s.queue.add(c.account.ID(), profile.Household{Profiles: map[string]profile.Profile{c.profile: {Memory: m}}})
}

// normalize checks a device's change, and drops what has no meaning in it.
func normalize(m *viewerapi.Memory, now int64) error {
	switch l := m.Languages; {
	case len(m.History)+len(m.Favourites) > maxItems:
		return badRequest("a request may have %d items: send the others in a further one", maxItems)
	case max(len(l.Audio), len(l.Subtitles)) > maxText:
		return badRequest("a language may have %d bytes", maxText)
	case l.At <= 0 && l != viewerapi.Languages{}, m.Cleared < 0:
		return badRequest("languages.at and cleared must be times in Unix milliseconds")
	}
	m.Languages.At, m.Cleared = notAhead(m.Languages.At, now), notAhead(m.Cleared, now)
	for i := range m.History {
		if err := normalizeItem(&m.History[i], now, !m.History[i].Removed); err != nil {
			return err
		}
	}
	for i := range m.Favourites {
		if err := normalizeItem(&m.Favourites[i], now, false); err != nil {
			return err
		}
	}
	return nil
}

func normalizeItem(i *viewerapi.MemoryItem, now int64, hasPosition bool) error {
	switch {
	case i.Kind != viewerapi.Live && i.Kind != viewerapi.Video && i.Kind != viewerapi.Series:
		return badRequest("an item's kind must be live, vod or series")
	case i.Name == "" || max(len(i.Name), len(i.Series)) > maxText || strings.ContainsFunc(i.Name+i.Series, isInNoName):
		return badRequest("an item's name and series must be those of titles, of at most %d bytes", maxText)
	case i.At <= 0:
		return badRequest("an item needs at, a time in Unix milliseconds")
	case min(i.Position, i.Duration) < 0 || max(i.Position, i.Duration) > maxSeconds:
		return badRequest("an item's position and duration must be seconds from 0")
	}
	i.At = notAhead(i.At, now)
	if !hasPosition {
		*i = viewerapi.MemoryItem{Kind: i.Kind, Name: i.Name, At: i.At, Removed: i.Removed}
	}
	return nil
}

// isInNoName is true of all that JSON escapes, so the bound of a name is also that of its stored size.
func isInNoName(r rune) bool {
	return unicode.IsControl(r) || strings.ContainsRune("<>&\"\\\u2028\u2029", r)
}

// notAhead keeps a device whose clock is wrong from winning over all later changes.
func notAhead(at, now int64) int64 {
	if at > now+maxAhead {
		return now
	}
	return at
}
