package schedule

import (
	"strconv"
	"strings"
	"time"
)

// An affix is the common part of the names of a rendition's segments: everything but a number.
type affix struct{ before, after string }

// A pattern derives the names of a rendition's segments from their numbers. The zero pattern is
// none.
type pattern struct {
	affix
	width int    // digits, zero-padded; 0: no padding
	last  uint64 // the number in the last segment's name
}

// minConfirmed is how many versions, or segments within one, must follow a pattern before it is used for
// predictions.
const minConfirmed = 3

// patternOf returns the pattern of three consecutive names.
func patternOf(a, b, c string) (pattern, bool) {
	p, n, ok := stepBetween(b, c)
	if !ok {
		return pattern{}, false
	}
	q, before, ok := stepBetween(a, b)
	if !ok || q.affix != p.affix || n != before+1 || q.width != p.width {
		return pattern{}, false
	}
	p.last = n
	return p, true
}

// stepBetween returns the pattern of two names that differ in one number, by one.
func stepBetween(a, b string) (p pattern, n uint64, ok bool) {
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	for i > 0 && isDigit(b[i-1]) { // the number begins with its first digit
		i--
	}
	x, y := leadingDigits(a[i:]), leadingDigits(b[i:])
	if x == "" || y == "" || a[i+len(x):] != b[i+len(y):] || len(x) > 15 || len(y) > 15 {
		return p, 0, false
	}
	m, _ := strconv.ParseUint(x, 10, 64)
	n, _ = strconv.ParseUint(y, 10, 64)
	if n != m+1 {
		return p, 0, false
	}
	if y[0] == '0' || len(x) == len(y) && x[0] == '0' {
		p.width = len(y)
	}
	p.affix = affix{b[:i], b[i+len(y):]}
	return p, n, true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func leadingDigits(s string) string {
	for i := 0; i < len(s); i++ {
		if !isDigit(s[i]) {
			return s[:i]
		}
	}
	return s
}

// number returns the number in a key of this pattern.
func (p pattern) number(key string) (uint64, bool) {
	d, ok := strings.CutPrefix(key, p.before)
	if ok {
		d, ok = strings.CutSuffix(d, p.after)
	}
	if !ok || d == "" || len(d) > 15 || leadingDigits(d) != d {
		return 0, false
	}
	if p.width == 0 && d[0] == '0' && len(d) > 1 || p.width > 0 && len(d) != p.width && (len(d) < p.width || d[0] == '0') {
		return 0, false
	}
	n, err := strconv.ParseUint(d, 10, 64)
	return n, err == nil
}

// updatePattern updates the pattern of r, and checks its predictions.
func (b *Book) updatePattern(r *rendition, v Verdict) {
	if v == Same {
		return
	}
	was := r.pattern
	if r.kind == VOD { // a recording does not go on, and a live one may have the same names
		if b.patterns[was.affix] == r {
			delete(b.patterns, was.affix)
		}
		r.pattern, r.confirmed = pattern{}, 0
		return
	}
	n := len(r.entries)
	var p pattern
	ok := n >= minConfirmed
	for i := n - minConfirmed; ok && i < n; i++ {
		ok = r.entries[i].obj != nil
	}
	if ok {
		p, ok = patternOf(r.entries[n-3].obj.key, r.entries[n-2].obj.key, r.entries[n-1].obj.key)
	}
	switch {
	case !ok:
		r.pattern, r.confirmed = pattern{}, 0
	case p.affix == was.affix && p.width == was.width && p.last > was.last:
		r.pattern = p
		r.confirmed++
	case p.affix != was.affix || p.width != was.width || p.last < was.last:
		r.pattern, r.confirmed, r.removed = p, 0, removedNumbers{}
	}
	if was.affix != r.pattern.affix && b.patterns[was.affix] == r {
		delete(b.patterns, was.affix)
	}
	if r.pattern.after != "" || r.pattern.before != "" {
		if r.first > r.mark.sequence {
			b.recordLongList(r.pattern.affix, r.since)
		}
		if o := b.patterns[r.pattern.affix]; o != nil && o != r && o.pattern.last > r.pattern.last && o.isCurrent(r.since) {
			return // of two renditions with the same names the newer one counts
		}
		b.patterns[r.pattern.affix] = r
	}
}

// maxLongLists bounds the remembered affixes of long lists.
const maxLongLists = 1024

// recordLongList remembers the affix of segments that are listed but not tracked.
func (b *Book) recordLongList(a affix, now time.Time) {
	if _, known := b.longLists[a]; !known && len(b.longLists) >= maxLongLists {
		for old := range b.longLists { // any
			delete(b.longLists, old)
			break
		}
	}
	b.longLists[a] = now
}

// byPattern returns the rendition whose pattern matches key, and the number in it.
func (b *Book) byPattern(key string) (*rendition, uint64, bool) {
	end := len(key)
	floor := strings.LastIndexByte(key, '/')
	for range 4 { // of several numbers in a name the last is the likeliest
		for end > floor+1 && !isDigit(key[end-1]) {
			end--
		}
		start := end
		for start > floor+1 && isDigit(key[start-1]) {
			start--
		}
		if start == end {
			return nil, 0, false
		}
		if r := b.patterns[affix{key[:start], key[end:]}]; r != nil {
			if n, ok := r.pattern.number(key); ok {
				return r, n, true
			}
		}
		end = start
	}
	return nil, 0, false
}

// removedNumbers has the removed segments that upstream has answered with 404.
type removedNumbers struct {
	numbers [minConfirmed]uint64 // their numbers, the lowest first
	n       int
	seen    time.Time
}
