package tracer

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"weir/encoder/trace"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
)

// leastVideo is how long a capture has to be before the lack of a mark says much.
const leastVideo = 30 * time.Second

// progress says how far a search is.
func (s *search) progress() string {
	text := "It has read " + clock(s.read)
	if s.visited > 1 {
		text += ", and is at " + clock(s.position())
	}
	if s.evidence.Segments == 0 {
		return text + ". It has found no mark yet."
	}
	text += ". It has found the mark in " + counted(s.evidence.Segments, "segment")
	if s.verdict.Outcome == trace.NoMatch {
		return text + ", which fits no candidate. It reads on, in case several accounts are mixed."
	}
	return text + ", and needs about " + roughly(s.verdict.More) + " more."
}

// answer returns the trace as it has ended. stopped is why the video was not read to its end, or nil.
func (s *search) answer(stopped error) api.Trace {
	t := s.job.describe()
	s.count(&t)
	t.Ended = time.Now().UTC()
	isAnonymous := false
	for _, found := range s.verdict.Suspects {
		if found.Viewer == (watermark.Viewer{}) {
			isAnonymous = true
		} else {
			t.Suspects = append(t.Suspects, s.suspect(found))
		}
	}
	switch {
	case len(t.Suspects) > 0:
		t.State = api.TraceNamed
		t.Text = t.Suspects[0].Text
		if len(t.Suspects) > 1 {
			t.Text = fmt.Sprintf("The video is a mix of %d accounts.", len(t.Suspects))
		}
	case errors.Is(stopped, errCancelled):
		t.State = api.TraceCancelled
		t.Text = "It was cancelled after " + clock(s.read) + " of video, and names nobody."
	case stopped != nil && (s.read == 0 || errors.Is(stopped, errClosed)):
		t.State = api.TraceFailed
		t.Text = fmt.Sprintf("%s cannot be traced: %v.", s.source.name, stopped)
	case isAnonymous:
		t.State = api.TraceNoMatch
		t.Text = "Nobody is named. The video was fetched without an account or a token. All such viewers get the same mark."
	default:
		t.State, t.Text = s.whyNobody()
		t.Notes = s.caveats(stopped)
	}
	return t
}

func (s *search) whyNobody() (api.TraceState, string) {
	found := fmt.Sprintf("Nobody is named. The mark is in %s", counted(s.evidence.Segments, "segment"))
	switch {
	case s.verdict.Outcome == trace.TooLittle:
		return api.TraceTooLittle, fmt.Sprintf("%s, which is too few to be sure. It takes about %s more of such video.", found, roughly(s.verdict.More))
	case s.verdict.Outcome == trace.NoMatch:
		return api.TraceNoMatch, fmt.Sprintf("%s, and fits none of the %s. If your back end signs tokens, or a link has expired, give a list of their subjects or IDs, and their issuer.",
			found, counted(s.candidates.accounts(s.verdict.Candidates), "candidate"))
	case s.read < leastVideo:
		return api.TraceNoMark, fmt.Sprintf("Nobody is named. No mark was found in %s of video, which may be too short: capture two minutes.", clock(s.read))
	}
	where := ""
	if s.visited > 1 {
		where = fmt.Sprintf(" at %d places of its %s", s.visited, clock(s.duration))
	}
	return api.TraceNoMark, fmt.Sprintf("Nobody is named. No mark was found in %s of video%s. The channel was not marked then, or it is not from this service, "+
		"or the picture was changed too much.", clock(s.read), where)
}

// caveats returns what may have kept a search from naming somebody.
func (s *search) caveats(stopped error) (all []string) {
	if stopped != nil {
		all = append(all, fmt.Sprintf("The reading has ended early: %v.", stopped))
	}
	if s.read >= s.source.limit {
		all = append(all, "The trace has reached its limit of "+clock(s.source.limit)+". Give a higher one, or a later start.")
	}
	if s.verdict.Outcome == trace.NoMatch && s.verdict.More > 0 {
		all = append(all, "If several accounts are mixed, up to "+roughly(s.verdict.More)+" more of the video may name them.")
	}
	if s.evidence.Segments > 0 {
		all = append(all, s.candidates.gaps...)
	}
	return all
}

func (s *search) suspect(found trace.Suspect) api.TraceSuspect {
	out := api.TraceSuspect{Name: found.Viewer.Name, Issuer: found.Viewer.Issuer, Chance: found.Chance, Segments: []api.TraceSegment{}}
	who := ""
	switch found.Viewer.Kind {
	case watermark.Subject:
		out.Kind = api.SuspectSubject
		who = fmt.Sprintf("a token with the subject %q", out.Name)
	case watermark.TokenID:
		out.Kind = api.SuspectToken
		who = fmt.Sprintf("the link or token with the ID %q", out.Name)
		if subject := s.candidates.links[out.Name]; subject != "" {
			who = fmt.Sprintf("the link with the ID %q, which was made for %q", out.Name, subject)
			out.Kind, out.Name, out.Link = api.SuspectSubject, subject, out.Name
		}
	default:
		name, exists := s.o.Subscribers.NameOf(found.Viewer)
		out.Kind = api.SuspectSubscriber
		out.Name = name
		out.Created = time.Unix(found.Viewer.Created, 0).UTC()
		who = "subscriber " + name
		if !exists {
			out.Kind = api.SuspectRemoved
			who += ", who was added on " + out.Created.Format(time.DateOnly) + " and has since been removed"
		}
	}
	if out.Issuer != "" {
		who += fmt.Sprintf(" from the issuer %q", out.Issuer)
	}
	for _, r := range found.Agreeing {
		variant := "A"
		if r.Soft < 0 {
			variant = "B"
		}
		out.Segments = append(out.Segments, api.TraceSegment{At: api.Seconds(r.At.Round(frameTime)), Duration: api.Seconds(r.Duration.Round(frameTime)),
			Pattern: int(r.Pattern), Variant: variant, Strength: math.Round(10*math.Abs(r.Soft)) / 10})
	}
	out.Text = fmt.Sprintf("The video comes from %s. That rests on %d of its %s. The chance that this names an innocent account is less than 1 in %s.",
		who, len(out.Segments), counted(len(s.evidence.Readings), "marked segment"), odds(found.Chance))
	if found.Key > 0 {
		out.KeyReplaced = s.keys[found.Key-1].Made
		out.Text += " The mark is of a former key, which was replaced on " + out.KeyReplaced.Format(time.DateOnly) + ", and whoever has that key could have forged it."
	}
	if found.Viewer.Kind == watermark.Subject && out.Issuer == "" {
		out.Text += " It names no issuer, so it fits each link and token with that subject."
	}
	return out
}

// odds returns a round number whose inverse is above a chance, which is below [trace.Threshold].
func odds(chance float64) string {
	words := strings.Split("a million,10 million,100 million,a billion,10 billion,100 billion,a trillion", ",")
	tens := min(max(-math.Log10(chance)-6, 0), float64(len(words)-1))
	return words[int(tens)]
}

// clock returns a position or a length as players show it.
func clock(d time.Duration) string {
	s := int(d.Round(time.Second).Seconds())
	if s < 3600 {
		return fmt.Sprintf("%d:%02d", s/60, s%60)
	}
	return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
}

// roughly rounds an estimate up.
func roughly(d time.Duration) string {
	if d > 90*time.Second {
		return counted(int(math.Ceil(d.Minutes())), "minute")
	}
	return counted(max(10, 10*int(math.Ceil(d.Seconds()/10))), "second")
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
