package cache

import (
	"net/http"
	"slices"
	"strings"

	"weir/cache/internal/header"
	"weir/internal/transport/web"
)

// maxConditions bounds how many bytes of entity tags one If-None-Match lists.
const maxConditions = 4 << 10

// prior returns what a fill may have revalidated, nil for nothing: the stale response to this
// request, and other variants that would do as well.
func (f *flight) prior() *Object {
	stale := f.usableStale()
	own := stale != nil && stale.stored.hasValidator()
	if !own && len(f.others) == 0 {
		return nil
	}
	o, tags := &Object{head: &head{header: header.Empty()}}, ""
	if own {
		o = &Object{head: stale.stored.head, body: stale.stored.body}
		o.ended.Store(stale.stored.ended.Load())
		tags = o.ETag()
		if !listable(tags) {
			return o // with an entity tag If-Modified-Since would be ignored
		}
	}
	for _, k := range f.others {
		tag := k.stored.ETag()
		if len(tags)+len(tag) > maxConditions || web.MatchETag(tags, tag) {
			continue
		}
		if tags != "" {
			tags += ", "
		}
		tags += tag
	}
	o.private = &private{tags: &tags}
	return o
}

// listable reports whether an entity tag can be sent in a list with others.
func listable(tag string) bool {
	opaque := strings.TrimPrefix(tag, "W/")
	return len(opaque) >= 2 && strings.IndexByte(opaque[1:], '"') == len(opaque)-2 && opaque[0] == '"'
}

// renewedBy returns the stored responses that a 304 confirms, the one for this request first. None:
// the 304 matches nothing that is stored (RFC 9111 section 4.3.4).
func (f *flight) renewedBy(resp *web.Response) []*kept {
	tag := resp.Get("ETag")
	if tag == "" || strings.HasPrefix(tag, "W/") {
		// "the most recent of those matching stored responses is identified": only the one for this
		// request was sent with a weak validator.
		if f.stale == nil || !f.stale.stored.hasValidator() || !matchesWeakly(&f.stale.stored, resp, len(f.others) == 0) {
			return nil
		}
		return []*kept{f.stale}
	}
	// "each of those strong validators identifies a selected representation for
	// update. All the stored responses with one of those same strong validators
	// are identified for update".
	var all []*kept
	for _, k := range append([]*kept{f.stale}, f.others...) {
		if k != nil && k.stored.ETag() == tag && k.stored.body.State() != web.Aborted {
			all = append(all, k)
		}
	}
	return all
}

// matchesWeakly reports whether a 304 without a strong validator confirms prior. Entity tags decide
// before dates. A 304 without any validator confirms the only response it can be about.
func matchesWeakly(prior *Object, resp *web.Response, only bool) bool {
	if tag := resp.Get("ETag"); tag != "" {
		have := prior.ETag()
		return have != "" && strings.TrimPrefix(tag, "W/") == strings.TrimPrefix(have, "W/")
	}
	if date := resp.Get("Last-Modified"); date != "" && prior.header.Get("Last-Modified") != "" {
		return date == prior.header.Get("Last-Modified")
	}
	return only
}

// answersToo reports whether another variant may answer this request too, now that upstream has
// confirmed it: it is a whole response, in a coding that the request accepts, in case upstream uses
// one entity tag for all codings.
func (f *flight) answersToo(k *kept) bool {
	coding := k.stored.Header().Joined("Content-Encoding")
	return k.stored.status == http.StatusOK && (coding == "" || strings.EqualFold(coding, "gzip") && web.AcceptsGzip(f.q.Header))
}

// refresh settles a 304: the stored response gets a new header and lifetime (RFC 9111 section
// 4.3.4), and keeps its body.
func (f *flight) refresh(a response) error {
	defer a.resp.Close()
	old := &f.renewed[0].stored
	f.group = f.renewed[0].group
	also := f.renewAlso(a, slices.DeleteFunc(f.renewed, func(k *kept) bool { return k == f.stale }))
	f.c.renew(f.q, old, &a)
	k := f.newKept(a, old.body)
	o := result{object: k.filled, how: Revalidated, joined: Joined, vary: a.vary, renews: old.head, also: also}
	switch {
	case !a.may.Store:
		o.lead, o.object, o.bypass, o.deliveryOf = o.object, nil, true, alwaysAskAlone
		f.dropStale()
	default:
		o.deliveryOf, o.shared = f.deliveryFor(a), !a.may.NoCache
		switch {
		case old.body.State() != web.Aborted && f.c.reserve(int64(k.overhead)):
			o.keep = k
		case k.stored.stricterThan(old.head):
			f.dropStale()
		}
	}
	if !f.settle(o) {
		f.refund(o.keep)
		for _, r := range also {
			f.refund(r.by)
		}
		return errAlreadySettled
	}
	if old.body.State() == web.Aborted {
		f.removeBody(old.body) // the body was cut short while the header was renewed
	}
	return nil
}

// renew turns a, a 304 or a response to HEAD, into a response with the status and body of old and
// an updated header.
func (c *Cache) renew(q Query, old *Object, a *response) {
	a.resp = &web.Response{Status: old.Status(), Header: header.Update(old.Header(), a.resp.Flatten()), Body: web.Bytes(nil)}
	c.judge(q, a)
	a.may.Version = old.version
}

// A renewal replaces a stored response by one with the same body and a new header.
type renewal struct {
	old, by *kept
	vary    []string // request fields that the new response depends on
}

// renewAlso renews the other variants that the 304 confirms. Those that may not be stored any more,
// or for which there is no room, stay as they are.
func (f *flight) renewAlso(a response, others []*kept) (also []renewal) {
	for _, old := range others {
		r := a
		f.c.renew(f.q, &old.stored, &r)
		if by := f.c.newKept(old.key(), old.id, len(old.variant), r, old.stored.body); r.may.Store && f.c.reserve(int64(by.overhead)) {
			by.began = f.began
			by.comparedTo.Store(uint32(f.began))
			also = append(also, renewal{old, by, r.vary})
		}
	}
	return also
}

// renewAll publishes renewals, and returns the responses they displace and how many there were. The
// caller holds s.mu.
func (c *Cache) renewAll(s *shard, all []renewal) (displaced []*kept, renewed int) {
	for _, r := range all {
		was := s.varyOf(r.old.key())
		if len(header.Union(was, r.vary)) > len(was) {
			// It is not known what the request had in a new field of Vary.
			displaced = append(displaced, r.old)
			c.budget.give(int64(r.by.overhead))
			if c.shelf != nil {
				c.shelf.Forget(r.old.key())
			}
			continue
		}
		if r.old.stored.body.State() == web.Aborted || !s.replace(r.old, r.by) {
			c.budget.give(int64(r.by.overhead))
			continue
		}
		r.by.stored.body.ref() // the store's
		r.by.group = r.old.group
		c.tiers.add(r.by)
		c.forgetReplaced(s, r.by, r.old.stored.head)
		displaced = append(displaced, r.old)
		renewed++
	}
	return displaced, renewed
}

// usableStale returns the stale response, unless it was purged meanwhile.
func (f *flight) usableStale() *kept {
	if f.stale == nil || f.stale.gone(f.s.purges) {
		return nil
	}
	return f.stale
}
