package access

import (
	"strings"

	"weir/internal/protocol/subscriber"
	"weir/token"
)

// CORSMark stands before the token in a path, or in its place: "/t/~{token}/live/…". It says that the page asks with
// credentials, which a request without cookies does not show. Relative URIs inherit it. Anybody may add it, so it must
// open nothing that "Access-Control-Allow-Origin: *" does not.
const CORSMark = "~"

// HasCORSMark reports whether a request's path has the [CORSMark].
func HasCORSMark(path string) bool {
	if after, ok := strings.CutPrefix(path, subscriber.LinkPrefix); ok {
		path = after[max(strings.IndexByte(after, '/'), 0):]
	}
	return strings.HasPrefix(path, token.PathPrefix+CORSMark)
}

// MarkedPrefix returns what has to stand before a path to give it the [CORSMark], and the viewer's link or valid token.
func (q *Request) MarkedPrefix() string {
	const mark = token.PathPrefix + CORSMark
	switch {
	case q.Grant.Account != nil:
		return q.Prefix() + mark
	case q.Grant.Claims != nil:
		return mark + q.Token
	}
	return mark
}

// cutCORSMark removes the mark from a token that came in the path.
func (q *Request) cutCORSMark() {
	q.Token = strings.TrimPrefix(q.Token, CORSMark)
	if q.Token == "" && q.tokenErr == nil {
		q.Carrier = token.None
	}
}
