package access

import "weir/token"

// exceedsToken reports whether a request is for a part of the catalogue that the paths of the viewer's token do not cover.
// They then get only the titles that it opens, unless it opens all.
func (q *Request) exceedsToken(t Grant) bool {
	if t.Claims == nil {
		return false
	}
	opens := func(path string) bool { return t.Claims.Opens(token.Ask{Path: path, Host: q.host, TLS: q.tls}) }
	opensAll := t.Claims.Signed.Container == "" && opens("/live/") && opens("/vod/")
	return !opensAll && !opens(q.Path)
}

// ListsAll reports whether an admitted viewer's token opens all titles, or names the requested part of the catalogue
// itself. That part then has all titles.
func (q *Request) ListsAll() bool { return !q.exceedsToken(q.Grant) }
