package profiles

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"

	"weir/internal/format/agerating"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
)

const (
	maxName        = 40 // characters
	maxColour      = 15
	minPIN, maxPIN = 4, 8 // digits
)

func idOf(c *subscriber.Child) string { return hex.EncodeToString(c.Profile[:]) }

func isID(id string) bool {
	return id == profile.Main || len(id) == 2*len(subscriber.Child{}.Profile) && strings.Trim(id, "0123456789abcdef") == ""
}

// childOf returns what the link of a profile says, or nil if it is no child's.
func childOf(id string, f viewerapi.ProfileFields) *subscriber.Child {
	if f.AgeLimit == nil {
		return nil
	}
	c := &subscriber.Child{AgeLimit: uint8(*f.AgeLimit), Unrated: f.Unrated}
	raw, _ := hex.DecodeString(id) // add has made it
	copy(c.Profile[:], raw)
	return c
}

// listAfter edits the viewer's household, and returns the profiles that their link may then use.
func (s *Service) listAfter(ctx context.Context, c *call, order profile.Call) (any, error) {
	h, err := s.origins.edit(ctx, c.account, order)
	if err != nil {
		return nil, err
	}
	s.recent.addDetails(c.account.ID(), h)
	return s.listOf(c, h), nil
}

// listOf puts the limits of the viewer's household in force, and returns the profiles that their link may use.
func (s *Service) listOf(c *call, h profile.Household) viewerapi.Profiles {
	s.limitChildren(c.account, h)
	own := c.account.Child
	list := viewerapi.Profiles{Profiles: []viewerapi.Profile{}, HasPIN: h.Lock.Set != 0, Child: own != nil, Max: profile.Max}
	for _, id := range h.IDs() {
		if own != nil && id != idOf(own) {
			continue
		}
		p := viewerapi.Profile{ID: id, ProfileFields: h.Profiles[id].Details.ProfileFields}
		p.Name = cmp.Or(p.Name, c.account.Name)
		// A child whose limit was lifted keeps their link: only the PIN leads to the subscriber's.
		p.Link = s.o.Subscribers.LinkOf(c.account, cmp.Or(childOf(id, p.ProfileFields), own))
		list.Profiles = append(list.Profiles, p)
	}
	return list
}

func (s *Service) list(ctx context.Context, c *call) (any, error) {
	h, err := s.reader.household(ctx, c.account.ID())
	if err != nil {
		return nil, err
	}
	return s.listOf(c, h), nil
}

func (s *Service) add(ctx context.Context, c *call) (any, error) {
	var asked viewerapi.NewProfile
	if err := c.decodeFields(&asked, &asked.ProfileFields); err != nil {
		return nil, err
	}
	var added subscriber.Child
	copy(added.Profile[:], s.o.Subscribers.Keys().Sum("profile", string(c.account.ID())+" "+cmp.Or(asked.Key, rand.Text())))
	return s.listAfter(ctx, c, profile.Call{Op: profile.Add, Profile: idOf(&added), Fields: asked.ProfileFields})
}

func (s *Service) replace(ctx context.Context, c *call) (any, error) {
	var asked viewerapi.ProfileChange
	if err := c.decodeFields(&asked, &asked.ProfileFields); err != nil {
		return nil, err
	}
	return s.listAfter(ctx, c, profile.Call{Op: profile.Replace, Profile: c.profile, Fields: asked.ProfileFields, Was: asked.Was})
}

func (s *Service) remove(ctx context.Context, c *call) (any, error) {
	if c.profile == profile.Main {
		return nil, badRequest("the first profile cannot be removed: delete its history instead")
	}
	return s.listAfter(ctx, c, profile.Call{Op: profile.Remove, Profile: c.profile})
}

// decodeFields reads a body, and checks the profile f that is a part of it.
func (c *call) decodeFields(body any, f *viewerapi.ProfileFields) error {
	if err := c.decode(body); err != nil {
		return err
	}
	f.Name = strings.TrimSpace(f.Name)
	tooLong := utf8.RuneCountInString(f.Name) > maxName && f.Name != c.account.Name // the first profile has that name
	switch {
	case f.Name == "" || tooLong || strings.ContainsFunc(f.Name, unicode.IsControl):
		return badRequest("name must be one line of 1 to %d characters", maxName)
	case f.Colour < 0 || f.Colour > maxColour:
		return badRequest("colour must be from 0 to %d", maxColour)
	case f.AgeLimit == nil:
		f.Unrated = false
	case *f.AgeLimit < 0 || *f.AgeLimit > agerating.Max:
		return badRequest("age_limit must be from 0 to %d", agerating.Max)
	case c.profile == profile.Main:
		return badRequest("the first profile cannot have an age_limit: add one for the child")
	}
	return nil
}

// hashPIN returns the hash of the PIN in the body. Its key is not in the store, which alone is of no use for guessing.
func (s *Service) hashPIN(c *call) (string, error) {
	var body viewerapi.PIN
	if err := c.decode(&body); err != nil {
		return "", err
	}
	pin := strings.Map(latinDigit, strings.TrimSpace(body.PIN))
	if len(pin) < minPIN || len(pin) > maxPIN || strings.Trim(pin, "0123456789") != "" {
		return "", badRequest("pin must have %d to %d digits", minPIN, maxPIN)
	}
	return hex.EncodeToString(s.o.Subscribers.Keys().Sum("pin", pin+" "+string(c.account.ID()))), nil
}

// latinDigit makes a remote control's digit of one from a phone's Arabic, Persian or full-width keyboard.
func latinDigit(r rune) rune {
	for _, zero := range [...]rune{'\u0660', '\u06f0', '\uff10'} {
		if r >= zero && r <= zero+9 {
			return '0' + r - zero
		}
	}
	return r
}

func (s *Service) setPIN(ctx context.Context, c *call) (any, error) {
	hash, err := s.hashPIN(c)
	if err != nil {
		return nil, err
	}
	return s.listAfter(ctx, c, profile.Call{Op: profile.SetPIN, PIN: hash})
}

// leave has an origin check the PIN, so that the attempts at all edges count together.
func (s *Service) leave(ctx context.Context, c *call) (any, error) {
	hash, err := s.hashPIN(c)
	if err != nil {
		return nil, err
	}
	if _, err := s.origins.edit(ctx, c.account, profile.Call{Op: profile.TryPIN, PIN: hash}); err != nil {
		return nil, err
	}
	return viewerapi.Login{Link: s.o.Subscribers.LinkOf(c.account, nil), Name: c.account.Name}, nil
}
