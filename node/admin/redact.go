package admin

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"

	"weir/internal/protocol/api"
)

// redact returns the body of a response, or of an error, without what its caller may not see. It works on the text, so it
// also holds for what another node has sent.
func (g *guard) redact(op *api.Operation, r *http.Request, by caller, text []byte) ([]byte, error) {
	switch op.Redact {
	case api.Nothing:
	case api.URLPaths:
		if g.isReader(by) {
			return withoutPaths(text), nil
		}
	case api.SubscriberLink:
		if by.ReadOnly {
			return withoutField(text, "link")
		}
	case api.Arguments:
		if by.ReadOnly { // a flag may have a password in it
			text, _, _ = bytes.Cut(text, []byte{0})
		}
	case api.AllButState:
		if g.mayRead(r) != nil {
			return onlyState(text)
		}
	default:
		panic("BUG: operation " + op.ID + " has an unknown redaction")
	}
	return text, nil
}

// urlChar is a character of a URL in JSON or YAML, which may be escaped.
const urlChar = `(?:[^\s"\\]|\\[\\u])`

// urlWithPath matches a URL from its colon on, without the punctuation that follows it. The group is its host.
var urlWithPath = regexp.MustCompile(`://(?:[^\s"/]*@)?([^\s"/\\]+)/` + urlChar + `*(?:[^\s"\\:,.;')\]]|\\\\)`)

// isReader reports whether a caller must not see the paths of inputs. Package input masks the secrets that it
// recognises, but any word of a path may be one.
func (g *guard) isReader(c caller) bool {
	return c.ReadOnly && (c.token != nil || g.closed)
}

// withoutPaths returns JSON or YAML in which each URL has *** for its path, and no user.
func withoutPaths(text []byte) []byte { return urlWithPath.ReplaceAll(text, []byte("://$1/***")) }

// withoutField returns a JSON object without one of its fields.
func withoutField(text []byte, name string) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	delete(fields, name)
	d, err := jsonOf(fields)
	return d.text, err
}

// onlyState returns a [Status] that says whether the node is ready, and not why.
func onlyState(text []byte) ([]byte, error) {
	var whole Status
	if err := json.Unmarshal(text, &whole); err != nil {
		return nil, err
	}
	brief := Status{State: whole.State}
	if len(whole.Reasons) > 0 {
		brief.Reasons = []string{"weir status or an admin token shows why"}
	}
	d, err := jsonOf(brief)
	return d.text, err
}
