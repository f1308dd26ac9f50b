package access

import "weir/token"

// exceedsToken reports whether a request is for a part of the catalogue that the paths of the viewer's token do not cover.
// They then get only the titles that it opens.
func (q *Request) exceedsToken(t Grant) bool {
	return t.Claims != nil && !t.Claims.Opens(token.Ask{Path: q.Path, Host: q.host, TLS: q.tls})
}

// ListsAll reports whether an admitted viewer's token names the requested part of the catalogue itself, as a token for /
// does. That part then has all titles, also those that the token does not open.
func (q *Request) ListsAll() bool { return !q.exceedsToken(q.Grant) }
