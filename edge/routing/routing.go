// Package routing finds the route of a request by its host and path.
//
// It promises that the order of routes does not matter, and that a request matches a route only if every server
// would read its host and path as that route's: other spellings are refused, and never reach another route.
//
// The most specific host wins that has a route for the path: the name itself, then the longest wildcard, then the
// routes without hosts. Among the routes of a host the longest path wins, by whole segments.
package routing

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"weir/internal/transport/web"
	"weir/token"
)

// A Rule says which requests a route gets.
type Rule struct {
	Name  string
	Hosts []string // names, addresses, or wildcards such as "*.example.com"; none: every host
	Paths []string // prefixes of whole segments, not percent-encoded; none: every path
}

// None is what [Table.Match] returns if no rule matches.
const None = -1

// A Table finds the rule for a request. It never changes.
type Table struct {
	hosts map[string]*node // a wildcard is there without its asterisk
	rest  node             // the rules without hosts
}

// A node is a path prefix of one host.
type node struct {
	below map[string]*node // by segment, as fold returns it
	ends  bool             // a rule has this prefix
	rule  int
	path  string // as that rule spells it, without a slash at its end
}

// An Error says why the rule with that index cannot be used.
type Error struct {
	Rule int
	Text string
}

func (e *Error) Error() string { return e.Text }

// New returns the table of rules, or an [*Error].
func New(rules []Rule) (*Table, error) {
	t := &Table{hosts: map[string]*node{}}
	for i, r := range rules {
		for _, host := range orAll(r.Hosts) {
			for _, path := range orAll(r.Paths) {
				if err := t.add(rules, i, host, path); err != nil {
					return nil, &Error{i, err.Error()}
				}
			}
		}
	}
	return t, nil
}

func orAll(list []string) []string {
	if len(list) == 0 {
		return []string{""}
	}
	return list
}

func (t *Table) add(rules []Rule, i int, host, path string) error {
	n := &t.rest
	if host != "" {
		name, ok := hostName(strings.TrimPrefix(host, "*."))
		if !ok {
			return fmt.Errorf("route %s can never match: %q is not a host", rules[i].Name, host)
		}
		if host[0] == '*' {
			name = "." + name
		}
		n = child(t.hosts, name)
	}
	path = strings.TrimSuffix(path, "/")
	if _, _, rest, _, _ := token.Extract(path+"/", "", "", ""); rest != path+"/" {
		return fmt.Errorf("route %s can never match: %s is where viewers' tokens stand in a path", rules[i].Name, path+"/")
	}
	for rest := path; rest != ""; {
		segment, after := cutSegment(rest)
		if rest[0] != '/' || fold(segment) == "" || strings.ContainsAny(segment, `\;`) {
			return fmt.Errorf("route %s can never match: %q is not a path that all servers read alike", rules[i].Name, path)
		}
		if n.below == nil {
			n.below = map[string]*node{}
		}
		n, rest = child(n.below, fold(segment)), after
	}
	switch {
	case n.ends && n.rule == i:
		return fmt.Errorf("route %s has %s%s/ twice: delete one", rules[i].Name, host, path)
	case n.ends:
		return fmt.Errorf("routes %s and %s both match %s%s/, so one of them would never be used: give them different hosts or paths",
			rules[n.rule].Name, rules[i].Name, host, path)
	}
	n.ends, n.rule, n.path = true, i, path
	return nil
}

func child(of map[string]*node, name string) *node {
	if of[name] == nil {
		of[name] = new(node)
	}
	return of[name]
}

// The errors of [Table.Match].
var (
	ErrHost = &web.Error{Status: http.StatusBadRequest, Reason: "bad_host",
		Err: errors.New("the Host field is neither a name nor an address")}
	ErrPath = &web.Error{Status: http.StatusBadRequest, Reason: "bad_path",
		Err: errors.New("ambiguous path: servers could read it as that of another route")}
)

// Match returns the index of the rule for a request, or [None]. Host is the Host field, and path is as
// [web.ParsePath] returns it, without a token.
func (t *Table) Match(host, path string) (int, error) {
	plain, wide := path, path
	if !web.IsPlain(path) || strings.Contains(path, "/..") { // to Windows ".. " is a dot segment too
		var ok bool
		if plain, wide, ok = readings(path); !ok {
			return None, ErrPath
		}
	}
	var n *node
	if len(t.hosts) > 0 && host != "" {
		name, ok := hostName(host)
		if !ok {
			return None, ErrHost
		}
		for n = t.hosts[name].longest(wide); n == nil; n = t.hosts[name].longest(wide) {
			dot := strings.IndexByte(name[1:], '.')
			if dot < 0 {
				break
			}
			name = name[1+dot:]
		}
	}
	if n == nil {
		n = t.rest.longest(wide)
	}
	switch {
	case n == nil:
		return None, nil
	case !Below(plain, n.path):
		return None, ErrPath
	}
	return n.rule, nil
}

// Below reports whether path starts with the whole segments of prefix.
func Below(path, prefix string) bool {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/"))
	return ok && (rest == "" || rest[0] == '/')
}

// longest returns the longest prefix of path that has a rule, as the most lenient server compares them; nil: none.
func (n *node) longest(path string) (found *node) {
	for n != nil {
		if n.ends {
			found = n
		}
		if path == "" || n.below == nil {
			break
		}
		var segment string
		segment, path = cutSegment(path)
		segment = fold(segment)
		if segment != "" {
			n = n.below[segment]
		}
	}
	return found
}

// cutSegment returns the first segment of a path, and the rest with its slash.
func cutSegment(path string) (segment, rest string) {
	if end := strings.IndexByte(path[1:], '/'); end >= 0 {
		return path[1 : 1+end], path[1+end:]
	}
	return path[1:], ""
}

// fold returns a segment without what some servers ignore: case, dots and spaces at its end (Windows), and
// parameters (Java).
func fold(segment string) string {
	segment, _, _ = strings.Cut(segment, ";")
	for n := len(segment); n > 0 && (segment[n-1] == '.' || segment[n-1] == ' '); n-- {
		segment = segment[:n-1]
	}
	return strings.ToLower(segment)
}

// readings returns how the strictest and the most lenient server split a path that is not plain. It refuses dot
// segments, since servers resolve them before or after they decode slashes.
func readings(path string) (plain, wide string, ok bool) {
	escaped := web.EscapePath(path)
	wide, err := url.PathUnescape(escaped)
	wide = strings.ReplaceAll(wide, `\`, "/")
	for segment := range strings.SplitSeq(wide, "/") {
		if strings.HasPrefix(segment, ".") && fold(segment) == "" {
			return "", "", false
		}
	}
	plain, errPlain := url.PathUnescape(strings.ReplaceAll(escaped, "%2F", "%252F"))
	return plain, wide, err == nil && errPlain == nil
}

// hostName returns a Host field in lower case, without a port and without the dot of the DNS root.
func hostName(host string) (name string, ok bool) {
	if colon := strings.LastIndexByte(host, ':'); colon >= 0 && !strings.HasSuffix(host, "]") {
		for _, c := range host[colon+1:] {
			if c < '0' || c > '9' {
				return "", false
			}
		}
		host = host[:colon]
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		a, err := netip.ParseAddr(host[1 : len(host)-1])
		return a.Unmap().WithZone("").String(), err == nil
	}
	host = strings.TrimSuffix(host, ".")
	for i := range len(host) {
		switch c := host[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_':
		case c == '.' && i > 0 && i < len(host)-1 && host[i-1] != '.':
		default:
			return "", false
		}
	}
	return strings.ToLower(host), host != "" && len(host) <= maxHost
}

// maxHost is the length of the longest DNS name.
const maxHost = 253
