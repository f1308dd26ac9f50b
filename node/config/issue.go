package config

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/token"
)

// Issue is how an edge signs viewers' tokens: those that renew others by RFC 9246, and those that clients
// with a key of their own request. It is off without Key.
type Issue struct {
	Key         IssueKey `yaml:"key"`
	Issuer      string   `yaml:"issuer" kind:"text" live:"true"`
	ClientsFile string   `yaml:"clients_file" kind:"file" live:"true"`

	Clients []IssueClient `yaml:"-" file:"clients_file" live:"true"` // the lines of ClientsFile
}

// IssueKey is the private key that tokens are signed with.
type IssueKey struct {
	ID   string `yaml:"id" kind:"name" live:"true"`
	Alg  string `yaml:"alg" enum:"ES256,EdDSA,HS256,RS256,PS256" live:"true"`
	File string `yaml:"file" kind:"file" live:"true"`

	Key token.Key `yaml:"-" file:"file" live:"true"` // what File holds
}

func (k *IssueKey) given() bool { return k.ID != "" || k.File != "" || k.Key.CanSign() }

// IssueClient is a line of a clients' file: NAME SECRET path=PATH [OPTION=VALUE ...].
type IssueClient struct {
	Name   string
	Secret string
	Paths  []string      // what its tokens may open, each with all below it
	TTL    time.Duration // the longest life of its tokens
	Rate   int           // requests a second, and as many at once; 0: any number
}

// The defaults of a client's options.
const (
	defaultIssueTTL  = 12 * time.Hour
	defaultIssueRate = 1000
)

// maxIssueTTL is the longest life of a token that weir issues to a client.
const maxIssueTTL = 720 * time.Hour

// String names the client without the secret, so that no log prints it.
func (c IssueClient) String() string {
	s := c.Name
	for _, p := range c.Paths {
		s += " path=" + web.EscapePath(p)
	}
	return s + " ttl=" + short(c.TTL) + " rate=" + strconv.Itoa(c.Rate)
}

// GoString is String, for %#v.
func (c IssueClient) GoString() string { return c.String() }

const issueForm = "NAME SECRET path=PATH [path=PATH ttl=4h rate=100]"

// ParseIssueClients reads the file of those who may have tokens signed: one NAME SECRET a
// line, and behind it what they may have; # begins a comment. Errors name file and line, never
// a secret.
func ParseIssueClients(file string, text []byte) ([]IssueClient, error) {
	var out []IssueClient
	names, secrets := map[string]int{}, map[string]int{}
	bad := eachLine(file, text, func(line int, f []string) error {
		if len(f) < 3 {
			return errorf("%d words instead of 3: a line is %s, as in: shop 4f1c2b9a8e7d path=/live/news/", len(f), issueForm)
		}
		if err := checkPair(line, f[0], f[1], names, secrets); err != nil {
			return err
		}
		c := IssueClient{Name: f[0], Secret: f[1], TTL: defaultIssueTTL, Rate: defaultIssueRate}
		if err := c.options(f[2:]); err != nil {
			return errorf("%s: %w", c.Name, err)
		}
		out = append(out, c)
		return nil
	})
	return out, notEmpty(file, bad, len(out), "client", issueForm)
}

// options takes in the words behind the secret.
func (c *IssueClient) options(words []string) (err error) {
	given := map[string]bool{}
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		if given[name] && name != "path" {
			return errorf("%s is given twice", name)
		}
		given[name] = true
		switch name {
		case "path":
			err = c.mayGrant(value)
		case "ttl":
			if c.TTL, err = parseDuration(value); err == nil && (c.TTL < time.Second || c.TTL > maxIssueTTL) {
				err = errorf("%s is out of range: allowed is 1s to %s", value, short(maxIssueTTL))
			}
		case "rate":
			err = count(&c.Rate, value, 100_000)
		default:
			return errorf("%q is not an option: allowed are path, ttl, rate, as in path=/live/news/", name)
		}
		if err != nil {
			return errorf("%s: %w", name, err)
		}
	}
	if len(c.Paths) == 0 {
		return errorf("path is missing: say what it may grant, as in path=/live/news/")
	}
	return nil
}

func (c *IssueClient) mayGrant(raw string) error {
	p, err := web.CleanPath(raw)
	if err != nil {
		return errorf("%q is not allowed: a path begins with /, is written as in a URL, and has no //, . or .. in it", raw)
	}
	if !slices.Contains(c.Paths, p) {
		c.Paths = append(c.Paths, p)
	}
	return nil
}

func (i *Issue) readFiles(s *source) {
	i.Key.read(s)
	if f := i.ClientsFile; f != "" {
		i.Clients = readWith(s, "issue.clients_file", f, ParseIssueClients)
	}
}

func (k *IssueKey) read(s *source) {
	const key = "issue.key"
	said := func(name string) bool { return s.given(join(key, name)) }
	for _, name := range []string{"id", "alg", "file"} {
		if !said(name) && (said("id") || said("alg") || said("file")) {
			s.badf(key, "%s is missing: a key is {id: NAME, alg: ES256|EdDSA|HS256|RS256|PS256, file: FILE}", name)
			return
		}
	}
	if k.ID == "" || k.Alg == "" || k.File == "" {
		return // not given, or wrong, and reported
	}
	text, ok := s.readBytes(join(key, "file"), k.File, true)
	if !ok {
		return
	}
	var err error
	if k.Key, err = token.ParseKey(k.ID, token.Alg(k.Alg), text); err != nil {
		s.badf(join(key, "file"), "%s: %v", k.File, err)
	} else if !k.Key.CanSign() {
		s.badf(join(key, "file"), "%s holds a public key: tokens are signed with the private one", k.File)
	}
}

// checkIssue checks that all keys are there that signing needs.
func (c *Edge) checkIssue(s *source) {
	i := &c.Issue
	clients := i.ClientsFile != "" || len(i.Clients) > 0
	switch {
	case clients && !i.Key.given():
		s.badf("issue.clients_file", "there is nothing to sign their tokens with: name a private key in issue.key, or delete this key")
	case i.Issuer != "" && !i.Key.given():
		s.badf("issue.issuer", "does nothing without issue.key: add it, or delete this key")
	}
	if n := c.Tokens.Issuers; i.Key.given() && len(n) > 0 && !slices.Contains(n, i.Issuer) {
		s.badf("issue.issuer", "tokens.issuers does not accept %q: this edge would refuse what it signs", i.Issuer)
	}
	for _, k := range c.Tokens.Options().Keys {
		if k.ID == i.Key.ID && k.Issuer != "" && k.Issuer != i.Issuer {
			s.badf("issue.issuer", "the key %s is one of %q by tokens.keys: this edge would refuse what it signs as %q", k.ID, k.Issuer, i.Issuer)
		}
	}
	if i.Key.given() && c.refusesOwnTokens() {
		s.warnf("issue.key", "%s is not among tokens.keys: this edge refuses what it signs until the public half is there", i.Key.ID)
	}
}

func (c *Edge) refusesOwnTokens() bool {
	known := func(k token.Key) bool { return k.ID == c.Issue.Key.ID }
	return c.Tokens.On() && len(c.Tokens.KeySets) == 0 && !slices.ContainsFunc(c.Tokens.Options().Keys, known)
}

// WhyNoLinks says why the edge cannot make links that work; "": it can.
func (c *Edge) WhyNoLinks() string {
	switch {
	case !c.Closed():
	case !c.AnyTokens():
		return "only subscribers may watch, since this edge has no token key: set tokens.keys and issue.key"
	case !c.Issue.Key.given():
		return "viewers need a token, and this edge has no key to sign one with: set issue.key"
	case c.refusesOwnTokens():
		return "this edge would refuse its own links: add the public half of issue.key to tokens.keys"
	}
	return ""
}

// Issuers returns all that an edge's config, and the keys that it has fetched, could make the issuer of a [token.Holder].
func (c *Edge) Issuers(fetched []token.Key) []string {
	all, keys := []string{c.Issue.Issuer}, slices.Clone(fetched)
	sections := []*Tokens{&c.Tokens}
	for i := range c.Routes {
		sections = append(sections, &c.As(&c.Routes[i]).Tokens)
	}
	for _, t := range sections {
		all, keys = append(all, t.Issuers...), append(keys, t.DirKeys...)
		for _, k := range t.Keys {
			keys = append(keys, k.Key)
		}
		for _, set := range t.KeySets {
			all = append(all, set.Issuer)
		}
	}
	for _, k := range keys {
		all = append(all, cmp.Or(k.Issuer, k.ID))
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}
