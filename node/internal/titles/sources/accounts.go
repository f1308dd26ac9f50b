package sources

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/encoder/input"
	"weir/node/titles/iptv"
)

// A credential tells one account at a provider from another. It never leaves this file.
type credential struct{ username, secret string }

// xtreamStream matches the path of a stream of an Xtream server, with its username and its password.
var xtreamStream = regexp.MustCompile(`^/(?:live/)?([^/]+)/([^/]+)/\d+(?:\.ts|\.m3u8)?$`)

// credentialOf returns what may be one in the URL of a stream.
func credentialOf(text string) credential {
	u, err := url.Parse(iptv.Address(text))
	if err != nil {
		return credential{}
	}
	if password, _ := u.User.Password(); u.User != nil {
		return credential{u.User.Username(), password}
	}
	query := u.Query()
	inQuery := credential{cmp.Or(query.Get("username"), query.Get("user"), query.Get("mac")), cmp.Or(query.Get("password"), query.Get("pass"), query.Get("token"))}
	m := xtreamStream.FindStringSubmatch(u.EscapedPath())
	if m == nil || inQuery.username != "" {
		return inQuery
	}
	username, _ := url.PathUnescape(m[1]) // the path is valid
	password, _ := url.PathUnescape(m[2])
	return credential{username, password}
}

// credentialOf returns the login of a source, or else the credential that all its streams have.
func (s *state) credentialOf(name string) (common credential) {
	if login, ok := s.sources[name].login(); ok {
		return credential{login.Username, login.Password}
	}
	for _, m := range s.members[name] {
		if !m.Left.IsZero() {
			continue
		}
		c := credentialOf(m.Input)
		if c == (credential{}) || common != (credential{}) && c != common {
			return credential{}
		}
		common = c
	}
	return common
}

// An access is how one source reaches its provider.
type access struct {
	source string
	credential
	hosts   []string
	account *account
}

// An account is what a provider counts connections by.
type account struct {
	name        string // of its first source
	connections int    // 0: any number
}

// isAt reports whether a stream on a host may be of the same account. Where a credential is missing, nothing tells them apart.
func (a *access) isAt(host string, c credential) bool {
	differs := a.credential != c && (a.username == "" || a.username != c.username)
	return slices.Contains(a.hosts, host) && (!differs || a.credential == credential{} || c == credential{})
}

// hasLogin reports whether c is its login, which holds under all of the provider's host names.
func (a *access) hasLogin(c credential) bool {
	return c.username != "" && c.secret != "" && a.credential == c
}

// A stream is what one provider has under all its host names, and another one has not.
type stream struct{ file, title string }

func streamOf(m member) stream {
	file, _, _ := strings.Cut(path.Base(iptv.Address(m.Input)), ".")
	return stream{file, m.Title}
}

// areOfOneProvider reports whether two lists are, whatever their hosts. People use one password at several providers.
func (s *state) areOfOneProvider(a, b string) bool {
	x, y := s.sources[a], s.sources[b]
	if len(x.Groups)+len(y.Groups) > 0 && 10*min(x.Entries, y.Entries) >= 9*max(x.Entries, y.Entries) { // parts of one list
		return true
	}
	streams := map[stream]bool{}
	for _, m := range s.members[a] {
		streams[streamOf(m)] = true
	}
	for _, m := range s.members[b] {
		if streams[streamOf(m)] {
			return true
		}
	}
	return false
}

// findAccounts returns the access of each source. Those of one account have the highest of their limits.
func (s *state) findAccounts() (all []*access) {
	for _, name := range s.names() {
		x := s.sources[name]
		a := &access{source: name, credential: s.credentialOf(name), hosts: x.Hosts, account: &account{name: name}}
		same := slices.IndexFunc(all, func(o *access) bool {
			sharesHost := slices.ContainsFunc(a.hosts, func(host string) bool { return o.isAt(host, a.credential) })
			return sharesHost || o.hasLogin(a.credential) && s.areOfOneProvider(o.source, name)
		})
		if same >= 0 {
			a.account = all[same].account
		}
		a.account.connections = max(a.account.connections, cmp.Or(x.Connections, x.Allowed))
		all = append(all, a)
	}
	return all
}

// Account returns the source by whose name the connection of a channel's input is counted, and how many its account allows;
// 0: any number. The name is "" if the input belongs to no account of a list.
func (s *Store) Account(channel string, in *input.Input) (source string, connections int) {
	all := s.current.Load()
	if len(all.sources) == 0 {
		return "", 0
	}
	accesses, c, host, address := all.accesses(), credentialOf(in.Text), strings.ToLower(in.Host()), iptv.Address(in.Text)
	for _, belongs := range []func(*access) bool{
		func(a *access) bool { return a.hasLogin(c) && slices.Contains(a.hosts, host) },
		func(a *access) bool { return a.hasLogin(c) },
		func(a *access) bool { return iptv.Address(all.members[a.source][channel].Input) == address },
		func(a *access) bool { return a.account.connections > 0 && a.isAt(host, c) },
	} {
		if i := slices.IndexFunc(accesses, belongs); i >= 0 {
			return accesses[i].account.name, accesses[i].account.connections
		}
	}
	return "", 0
}
