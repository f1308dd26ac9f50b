package admin

import (
	"math"
	"net/http"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
)

// A paging is the part of a long list that a request selects by q, offset and limit.
type paging struct {
	words         []string // of q, in lower case
	offset, limit int
	given         bool // the request has one of the three
}

func pagingOf(r *http.Request) (paging, error) {
	q := r.URL.Query()
	p := paging{words: strings.Fields(strings.ToLower(q.Get("q"))), limit: math.MaxInt32, given: q.Has("q") || q.Has("offset") || q.Has("limit")}
	if len(q.Get("q")) > 256 {
		return p, api.Invalid("q", "has more than 256 bytes")
	}
	for name, into := range map[string]*int{"offset": &p.offset, "limit": &p.limit} {
		if n, err := strconv.ParseUint(q.Get(name), 10, 30); err == nil {
			*into = int(n)
		} else if q.Has(name) {
			return p, api.Invalid(name, "must be a whole number from 0 on")
		}
	}
	return p, nil
}

// matches reports whether a text in lower case has all words of q.
func (p paging) matches(text string) bool {
	for _, word := range p.words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// pageOf returns the page of the items that match, and how many those are. text returns what q is searched in, in lower case.
func pageOf[T any](p paging, all []T, text func(T) string) (page []T, total int) {
	if len(p.words) == 0 {
		rest := all[min(p.offset, len(all)):]
		return rest[:min(p.limit, len(rest))], len(all)
	}
	for _, item := range all {
		if p.matches(text(item)) {
			total++
			if total > p.offset && len(page) < p.limit {
				page = append(page, item)
			}
		}
	}
	return page, total
}
