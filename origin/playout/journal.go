package playout

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/blob"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
)

const (
	maxJournal  = 256 << 20
	journalDir  = "playout/"
	journalFile = "journal.json"
)

// Bounds of a journal that the other origin sends.
const (
	maxSentJournal = 64 << 20
	maxPlans       = 2000
	maxSequenced   = 4 << 20   // periods of programmes, in the entries of all plans together
	maxCount       = 1 << 40   // of segments and discontinuities
	maxAirTime     = 400 * day // of a period
)

// A journal is a history as it is stored. It changes with the editions, not with the airings.
type journal struct {
	SegmentDuration segmentDuration      `json:"pace"`
	Born            int64                `json:"born"`
	Editions        []edition            `json:"editions"`
	Schedules       map[string]schedule  `json:"scripts"`  // by the ids of their plans
	Outlines        map[string]*outline  `json:"outlines"` // by their keys
	Renditions      map[string]rendition `json:"renditions"`
}

func (c *planner) journalKey() string { return journalDir + c.name + "/" + journalFile }

// store writes a history to the journal, if there is one.
func (c *planner) store(ctx context.Context, h *history) error {
	if c.opts.Journal == nil {
		return nil
	}
	return putJSON(ctx, c.opts.Journal, c.journalKey(), c.journalOf(h))
}

func (c *channel) journalOf(h *history) *journal {
	j := &journal{c.segmentDuration, h.firstListed, h.editions, map[string]schedule{}, h.outlines(), maps.Clone(h.renditions)}
	for _, e := range h.editions {
		if e.plan != nil {
			j.Schedules[e.Plan] = e.plan.schedule
		}
	}
	return j
}

// outlines returns those of all plans, by their keys.
func (h *history) outlines() map[string]*outline {
	all := map[string]*outline{}
	for i, e := range h.editions {
		if e.plan != nil && (i == 0 || e.plan != h.editions[i-1].plan) {
			for _, o := range e.plan.outlines {
				if was := all[o.key()]; was == nil || o.hasSetups() || !was.hasSetups() {
					all[o.key()] = o
				}
			}
		}
	}
	return all
}

// restore returns the history that the journal has; nil: there is none for this segment duration.
func (c *planner) restore(ctx context.Context) (*history, error) {
	var j journal
	if ok, err := getJSON(ctx, c.opts.Journal, c.journalKey(), &j); !ok || j.SegmentDuration != c.segmentDuration {
		return nil, err
	}
	h, err := c.historyOf(ctx, &j)
	if err != nil {
		return nil, err
	}
	maps.Copy(c.outlines, h.outlines())
	for i, e := range h.editions {
		if e.plan != nil { // a migration: an earlier release has left out the fields that it did not know
			h.editions[i].Plan = e.plan.id
		}
	}
	return h, nil
}

// historyOf works out the plans of a journal.
func (c *planner) historyOf(ctx context.Context, j *journal) (*history, error) {
	if len(j.Editions) == 0 || !slices.IsSortedFunc(j.Editions, func(a, b edition) int { return int(a.From - b.From) }) {
		return nil, errors.New("its editions are missing or out of order")
	}
	plans := map[string]*plan{"": nil}
	for i, e := range j.Editions {
		if _, made := plans[e.Plan]; !made {
			x, err := c.plan(j.Schedules[e.Plan], j.Outlines)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, err
			}
			plans[e.Plan] = x
		}
		j.Editions[i].plan = plans[e.Plan]
	}
	return (&history{firstListed: j.Born, renditions: j.Renditions}).withEditions(j.Editions), nil
}

// check returns an error if no origin with that segment duration writes such a journal, or its plans would take too much work.
func (j *journal) check(p segmentDuration) error {
	bad := func(what string) error {
		return fmt.Errorf("the other origin's journal is %w or too large: %s", errDamaged, what)
	}
	if j.SegmentDuration != p || !counts(j.Born) || len(j.Schedules) > maxPlans {
		return bad("its pace, its beginning or the number of its plans")
	}
	for _, e := range j.Editions {
		if !counts(e.From, max(e.Offset, -e.Offset)) || e.Seam < 0 || e.Seam > p.at(e.From) {
			return bad("an edition")
		}
	}
	for name, r := range j.Renditions {
		if !r.valid() || r.name() != name {
			return bad("rendition " + response.Quote(name))
		}
	}
	for key, o := range j.Outlines {
		if o == nil || o.key() != key || !o.valid() {
			return bad("programme " + response.Quote(key))
		}
	}
	sequenced := 0
	for id, s := range j.Schedules {
		for _, e := range s.Entries {
			for _, name := range s.programmesOf(e) {
				sequenced++
				if sequenced > maxSequenced {
					return bad("plan " + response.Quote(id))
				}
				if o := j.Outlines[s.Keys[name]]; o != nil { // else newPlan refuses it
					sequenced += len(o.Periods) - 1
				}
			}
		}
		if cfg := (Channel{Schedule: s.Entries, Zone: s.Zone, Segment: time.Second}); sequenced > maxSequenced || cfg.Check() != nil {
			return bad("plan " + response.Quote(id))
		}
	}
	return nil
}

func counts(all ...int64) bool { return slices.Min(all) >= 0 && slices.Max(all) < maxCount }

func (r rendition) valid() bool {
	return slices.Contains([]string{kindVariant, kindAudio, kindSubtitles}, r.Kind) && (r.Language == "" || languageTag.MatchString(r.Language)) &&
		twinName.MatchString(r.Twin) && counts(int64(r.Width), int64(r.Height), int64(r.Rank))
}

// valid reports whether an outline names a programme of the origin, and has nothing that would break a playlist.
func (o *outline) valid() bool {
	dir := "/vod/" + o.Name + "/"
	if !paths.ValidChannel(o.Name) || !strings.HasPrefix(o.Path, dir) || path.Clean(o.Path)+"/" != o.Path ||
		len(o.Periods) == 0 || len(o.Periods) > maxPeriods || slices.Max(o.Periods) > maxAirTime || !slices.Contains([]string{"", "HLG", "PQ"}, o.Format.Range) {
		return false
	}
	const breaking = "\"\r\n"
	for list, kind := range map[string]string{kindVariant: kindVariant, kindAudio: kindAudio, kindSubtitles: kindSubtitles, kindSurround: kindAudio} {
		if len(o.trackInfos(list)) > maxRenditions || slices.ContainsFunc(o.trackInfos(list), func(t trackInfo) bool {
			return t.Kind != kind || !t.valid() || (t.Twin != "") != (list == kindSurround) || t.Forced && kind != kindSubtitles || !counts(t.Bandwidth, t.Average, t.KeyFrames) ||
				strings.ContainsAny(t.Title+t.Channels+t.Characteristics+strings.Join(t.Codecs, ""), breaking)
		}) {
			return false
		}
	}
	return len(o.Captions) <= maxRenditions && !slices.ContainsFunc(o.Captions, func(c caption) bool {
		return !captionService.MatchString(c.Service) || strings.ContainsAny(c.Title+c.Language, breaking)
	})
}

func putJSON(ctx context.Context, s blob.Store, key string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.Put(ctx, key, bytes.NewReader(text), int64(len(text)))
}

// getJSON reports false if there is no store or no such object, and with an error.
func getJSON(ctx context.Context, s blob.Store, key string, v any) (bool, error) {
	if s == nil {
		return false, nil
	}
	text, err := blob.ReadAll(ctx, s, key, maxJournal)
	if errors.Is(err, blob.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := json.Unmarshal(text, v); err != nil {
		return false, fmt.Errorf("%s is %w: %w", key, errDamaged, err)
	}
	return true, nil
}

var errDamaged = errors.New("damaged")
