package config

import (
	"crypto/x509"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// Admin is the operator's own listener.
type Admin struct {
	Listen     string   `yaml:"listen" kind:"listen"`
	TokenFile  string   `yaml:"token_file" kind:"file" live:"true"`
	TokensFile string   `yaml:"tokens_file" kind:"file" live:"true"`
	TrustLocal bool     `yaml:"trust_local" live:"true"`
	Hosts      []string `yaml:"hosts" kind:"host" live:"true"`
	TLS        AdminTLS `yaml:"tls"`
	MayDiffer  []string `yaml:"may_differ" words:"true" live:"true" enum:"tokens,tokens.keys,subscribers,subscribers.secret_file,access.keys_file,drm.secret_file,access.mode,xtream.serve,xtream.time_zone,profiles.serve,profiles.history,player.serve,tokens.issuers,tokens.audience,tokens.countries_file,tokens.streams,tokens.streams_per,hooks.authorize,drm.public,cors.origins,cache.slice,ingest.keys_file,ingest.require_key,ingest.create,store.s3,channels.defaults.dvr,channels.defaults.archive,channels.defaults.window,channels.defaults.target_duration,channels.defaults.low_latency,channels.defaults.ladder,channels.defaults.codec"`

	Token  string       `yaml:"-" file:"token_file" live:"true"`
	Tokens []AdminToken `yaml:"-" file:"tokens_file" live:"true"` // the lines of TokensFile
}

// AdminTLS is the certificate of the admin listener: one of its own, or those of the node's tls.
type AdminTLS struct {
	KeyPair   `yaml:",embed"`
	AsViewers bool `yaml:"as_viewers" live:"true"`
}

// On reports whether other machines must use TLS.
func (t *AdminTLS) On() bool { return t.CertFile != "" || t.AsViewers }

// An AdminToken is a line of admin.tokens_file.
type AdminToken struct {
	Name, Secret string
	ReadOnly     bool
	MayInvite    bool
}

// String names the token without the secret, so that no log prints it.
func (t AdminToken) String() string {
	if t.ReadOnly {
		return t.Name + " " + readOnly
	}
	if t.MayInvite {
		return t.Name + " " + invite
	}
	return t.Name
}

// GoString is String, for %#v.
func (t AdminToken) GoString() string { return t.String() }

const (
	readOnly       = "read-only"
	invite         = "invite"
	adminTokenForm = "NAME SECRET, NAME SECRET " + readOnly + ", or NAME SECRET " + invite
	maxAdminTokens = 256 // each request is compared with all
)

// parseAdminTokens reads admin.tokens_file. It may be empty, so that the last token can be withdrawn by a reload.
func parseAdminTokens(file string, text []byte) (out []AdminToken, _ error) {
	names, secrets := map[string]int{}, map[string]int{}
	bad := eachLine(file, text, func(line int, f []string) error {
		has := func(right string) bool { return len(f) == 3 && strings.EqualFold(f[2], right) }
		switch {
		case len(f) != 2 && !has(readOnly) && !has(invite):
			return errorf("a line is %s", adminTokenForm)
		case f[0] == api.AdminName:
			return errorf("%s is the name of the token in admin.token_file: choose another", api.AdminName)
		case len(out) == maxAdminTokens:
			return errorf("more than %d tokens", maxAdminTokens)
		}
		if err := checkSecret(f[1], minCluster); err != nil {
			return err
		}
		out = append(out, AdminToken{f[0], f[1], has(readOnly), has(invite)})
		return checkPair(line, f[0], f[1], names, secrets)
	})
	if len(bad) > 0 {
		return nil, bad
	}
	return out, nil
}

func (a *Admin) readFiles(s *source) {
	if a.TokenFile != "" {
		a.Token = readSecret(s, "admin.token_file", a.TokenFile, minCluster)
	}
	if a.TokensFile != "" {
		a.Tokens = readWith(s, "admin.tokens_file", a.TokensFile, parseAdminTokens)
	}
	if t := &a.TLS; t.CertFile != "" && t.KeyFile != "" {
		t.Certificate = s.certificate("admin.tls", t.KeyPair)
	}
}

// check reports keys that contradict each other. viewers is the node's listener whose certificates as_viewers takes.
func (a *Admin) check(s *source, viewers *TLS) {
	if !Loopback(a.Listen) && a.TokenFile+a.Token+a.TokensFile == "" && len(a.Tokens) == 0 {
		s.badf("admin.listen", "%s can be reached from other machines: name a file with a token in admin.token_file (--admin-token FILE), or listen on 127.0.0.1", a.Listen)
	}
	if i := slices.IndexFunc(a.Tokens, func(t AdminToken) bool { return t.Secret == a.Token }); i >= 0 {
		s.badf("admin.tokens_file", "%s has the secret of admin.token_file, so that the two could not be distinguished", a.Tokens[i].Name)
	}
	switch t := &a.TLS; {
	case (t.CertFile == "") != (t.KeyFile == ""):
		s.badf("admin.tls", "needs both cert_file and key_file")
	case t.AsViewers && t.CertFile != "":
		s.badf("admin.tls.as_viewers", "contradicts admin.tls.cert_file: delete one of them")
	case t.AsViewers && (!viewers.On() || s.encoder):
		s.badf("admin.tls.as_viewers", "this node serves no viewers over TLS (tls.listen): name a certificate in admin.tls.cert_file and admin.tls.key_file instead")
	}
}

// LoadRoots reads a file with the certificates that a client is to trust: those of CAs, or a server's own.
func LoadRoots(file string) (*x509.CertPool, error) {
	s := newSource("")
	if roots := s.readRoots("", file); len(s.bad) == 0 {
		return roots.Pool(), nil
	}
	return nil, s.bad
}

func (s *source) readRoots(key, file string) (a Authorities) {
	if text, ok := s.readPEM(key, file, false); ok {
		a = s.roots(key, file, text)
	}
	return a
}
