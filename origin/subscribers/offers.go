package subscribers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// An offer is a subscriber, a package or a removal that an edge had, and the store did not. It is a record of its own, and
// lies over the real one: the index and the feed have both together. So the real change replaces it without a conflict if
// another origin still brings that, and an operator can discard it.
//
// Its record has no writers, and an even version that follows from its stamp. One more settles it.
// Origins thus agree without conflicts.
type offer struct {
	Writer     uint32          `json:"writer"`
	Version    int64           `json:"version"`
	Edits      []byte          `json:"edits,omitempty"`
	Subscriber *stored         `json:"subscriber,omitempty"`
	Package    json.RawMessage `json:"package,omitempty"`

	removal subscriber.Stamp // by which the edge that has sent it remembers that the subscriber is gone

	// replica.mu guards these.
	kind, key string // of the real record
	replaces  int64  // its version
	judged    bool   // the offer was compared with it
	inForce   bool
}

// maxOffers bounds the offers in memory.
const maxOffers = maxRows

func offerKey(kind, key string) string { return kind + "/" + key }

func (o *offer) stamp() subscriber.Stamp {
	return subscriber.Stamp{Writer: o.Writer, Version: o.Version, Edits: string(o.Edits)}
}

// shownVersion returns the version that clients see while the offer is in force.
func (o *offer) shownVersion() int64 { return max(o.replaces+1, o.Version) }

// Offers takes in the changes that only edges had, and lets operators keep or discard them.
type Offers struct {
	replica *replica
	writer  *writer
	keys    *subscriber.Keys
	records records.Store
	log     *slog.Logger

	faults faultlog.Log
}

// offerOf returns what an edge has sent as an offer.
func (of *Offers) offerOf(c *subscriber.Change) (*offer, error) {
	o := &offer{Writer: c.Stamp.Writer, Version: c.Stamp.Version, Edits: []byte(c.Stamp.Edits), kind: subscriberKind}
	switch s, p := &c.Subscriber, &c.Package; c.Op {
	case subscriber.SetSubscriber:
		o.key = subscriber.Fold(s.Name)
		o.Subscriber = &stored{Name: s.Name, Hash: append([]byte{}, s.Hash[:]...), Secret: of.keys.HashID(), Created: s.Created, Expires: s.Expires,
			Packages: strings.Join(s.Packages, ","), Streams: s.Streams, MaxHeight: s.MaxHeight, MaxBitrate: s.MaxBitrate, Suspended: s.Suspended}
		return o, checkName(s.Name)
	case subscriber.RemoveSubscriber:
		o.key = subscriber.Fold(c.Name)
		return o, checkName(c.Name)
	case subscriber.SetPackage:
		o.kind, o.key = packageKind, subscriber.Fold(p.Name)
		req := api.PackageRequest{All: p.All, Channels: p.Channels, Videos: p.Videos, Groups: p.Groups, Series: p.Series, Countries: p.Countries}
		err := checkPackage(o.key, &req)
		if err == nil {
			o.Package, err = json.Marshal(req)
		}
		return o, err
	}
	return nil, subscriber.ErrUnreadable
}

// over returns what the offer makes of the content of the real record, and whether that is something else.
func (o *offer) over(rec *records.Record, real content) (c content, differs bool) {
	if o.key == allPackage && o.kind == packageKind || rec.Version != 0 && (o.Version == 0 || rec.Saw(records.Stamp{Writer: o.Writer, Version: o.Version})) {
		return real, false
	}
	c.stamp = o.stamp()
	value, isLater := o.Subscriber, rec.Version == 0 || o.Version > rec.Version
	switch {
	case value != nil && real.entry != nil && value.Created == real.entry.created:
		value = real.entry.stored()
		c.stamp = takeLaterFields(value, rec, o.Subscriber, c.stamp)
		isLater = true
	case value != nil && real.entry != nil: // two subscribers of one name
		isLater = value.Created > real.entry.created
	case value != nil: // an edit undoes no removal, but a restore from a snapshot does
		isLater = isLater && (value.Created >= rec.Version/1000 || editsOf(c.stamp)[wholeEdit] > rec.Version)
	case real.entry != nil: // likewise
		isLater = o.Version > rec.StampOf("created").Version
	}
	if !isLater {
		return real, false
	}
	shown := records.Record{Key: o.key, Value: o.Package, Version: max(rec.Version+1, o.Version)}
	var err error
	switch {
	case o.Package != nil:
		c.pack, err = decodePackage(shown)
		differs = shareOf(packageChange(c.pack)) != shareOf(packageChange(real.pack))
	case value != nil:
		c.entry, err = value.entry(shown)
		differs = shareOf(c.entry.change()) != shareOf(real.entry.change())
	default:
		differs = real.entry != nil
	}
	if err != nil || !differs {
		return real, false
	}
	if c.entry != nil {
		c.entry.stamp, c.entry.isKept = c.stamp, true
	}
	return c, true
}

// takeOffers stores those of an edge's changes that the store lacks, and returns what holds for each from now on.
func (of *Offers) takeOffers(ctx context.Context, frames io.Reader) (answers []byte, _ error) {
	if err := of.replica.ready(ctx); err != nil {
		return nil, err
	}
	var all []*offer
	var news []records.Record
	for change, err := range subscriber.Decode(frames) {
		if err != nil {
			return nil, fmt.Errorf("read the edge's subscribers: %w", err)
		}
		o, invalid := of.offerOf(change)
		if o == nil {
			return nil, invalid
		}
		all = append(all, o)
		if invalid != nil { // no origin has sent it, and the answer takes it away
			continue
		}
		if news, err = of.appendIfNew(ctx, news, o); err != nil {
			return nil, err
		}
	}
	if err := of.storeOffers(ctx, news); err != nil {
		return nil, err
	}
	of.replica.mu.Lock()
	defer of.replica.mu.Unlock()
	for _, o := range all {
		answers = of.replica.answerTo(o).Append(answers)
	}
	return answers, nil
}

// answerTo returns the change that gives an edge what holds for its offer. The caller holds rp.mu.
func (rp *replica) answerTo(o *offer) *subscriber.Change {
	if o.kind == packageKind {
		return rp.servedPackage(o.key)
	}
	return content{entry: rp.byKey[o.key], stamp: o.removal}.subscriberChange(o.key)
}

// appendIfNew appends the record of an offer, unless the store knows as much.
func (of *Offers) appendIfNew(ctx context.Context, news []records.Record, o *offer) ([]records.Record, error) {
	rec, err := of.records.Get(ctx, o.kind, o.key)
	if err != nil {
		return nil, err
	}
	real, _ := decodeContent(rec) // what cannot be read counts as removed
	c, differs := o.over(&rec, real)
	o.removal = c.stamp
	if !differs {
		return news, nil
	}
	next := records.Record{Kind: offerKind, Key: offerKey(o.kind, o.key), Version: 2*o.Version + 2}
	former, err := of.records.Get(ctx, next.Kind, next.Key)
	if err != nil || former.Version >= next.Version {
		return news, err
	}
	next.Value, err = json.Marshal(o)
	return append(news, next), err
}

func (of *Offers) storeOffers(ctx context.Context, news []records.Record) error {
	if len(news) == 0 {
		return nil
	}
	of.replica.mu.Lock()
	full := len(of.replica.offers) >= maxOffers
	of.replica.mu.Unlock()
	if full {
		return errors.New("it keeps too many subscribers of edges already: weir store kept takes them back, or discards them")
	}
	if err := of.records.Merge(ctx, false, news...); err != nil {
		return err
	}
	of.faults.Any("kept").Warn(of.log, "an edge had changes of subscribers or packages that the store lacks: they stay in force, and weir store kept lists them", "records", len(news))
	return of.replica.catchUp(ctx)
}

// applyOffer takes in the record of an offer. The caller holds rp.applying.
func (rp *replica) applyOffer(rec records.Record) {
	o := new(offer)
	o.kind, o.key, _ = strings.Cut(rec.Key, "/")
	isOpen := json.Unmarshal(rec.Value, o) == nil && (o.kind == subscriberKind || o.kind == packageKind)
	rp.mu.Lock()
	former := rp.offers[rec.Key]
	if former != nil {
		rp.judge(former, false)
		delete(rp.offers, rec.Key)
	}
	if isOpen {
		rp.offers[rec.Key] = o
	}
	if o.kind == subscriberKind && isOpen {
		rp.offered[records.HashedKey(o.key)] = o.key
	} else if o.kind == subscriberKind {
		delete(rp.offered, records.HashedKey(o.key))
	}
	rp.mu.Unlock()
	if former == nil && !isOpen {
		return
	}
	real, err := rp.records.Get(context.Background(), o.kind, o.key)
	if err != nil {
		rp.log.Error("a subscriber or a package that an edge had takes effect only after a restart", "record", records.Label(o.kind, o.key), "error", err)
		return
	}
	rp.applyRecord(real)
}

// withOffer returns the content of a record with its offer, if it has one. The caller holds rp.mu.
func (rp *replica) withOffer(rec *records.Record, real content) content {
	if len(rp.offers) == 0 {
		return real
	}
	o := rp.offers[offerKey(rec.Kind, rec.Key)]
	if o == nil {
		return real
	}
	c, differs := o.over(rec, real)
	o.replaces = rec.Version
	rp.judge(o, differs)
	return c
}

// judge notes whether an offer is in force. The caller holds rp.mu.
func (rp *replica) judge(o *offer, inForce bool) {
	if o.inForce {
		rp.kept--
	}
	if inForce {
		rp.kept++
	}
	o.judged, o.inForce = true, inForce
}

func (rp *replica) keptSize() float64 {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return float64(rp.kept)
}

// replaceOffers has the changes that were planned on offers replace the real records, and returns those offers.
func (rp *replica) replaceOffers(changes []records.Change) (replaced []*offer) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if rp.kept == 0 {
		return nil
	}
	for i := range changes {
		c := &changes[i]
		o := rp.offers[offerKey(c.Kind, c.Key)]
		if o == nil || !o.inForce {
			continue
		}
		if isRemoval := o.Subscriber == nil && o.Package == nil; isRemoval || c.Replaces == o.shownVersion() {
			c.Replaces = o.replaces
		}
		replaced = append(replaced, o)
	}
	return replaced
}

// settle ends offers, and returns when the index has all that the store has.
func (rp *replica) settle(ctx context.Context, offers []*offer) error {
	ends := make([]records.Record, len(offers))
	for i, o := range offers {
		ends[i] = records.Record{Kind: offerKind, Key: offerKey(o.kind, o.key), Value: json.RawMessage(records.SettledOffer), Version: 2*o.Version + 3}
	}
	if len(ends) > 0 {
		if err := rp.records.Merge(ctx, false, ends...); err != nil {
			return err
		}
	}
	return rp.catchUp(ctx)
}

// settleVoid ends the offers that the real records have caught up with, so that no copy of a subscriber outlives them.
func (rp *replica) settleVoid(ctx context.Context) error {
	var void []*offer
	rp.mu.Lock()
	if len(rp.offers) > rp.kept {
		for _, o := range rp.offers {
			if o.judged && !o.inForce {
				void = append(void, o)
			}
		}
	}
	rp.mu.Unlock()
	if len(void) == 0 {
		return nil
	}
	return rp.settle(ctx, void)
}
