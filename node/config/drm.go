package config

import (
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/origin/drm"
)

// DRM is where the keys of encrypted channels and videos come from, and who receives them.
type DRM struct {
	SecretFile     string        `yaml:"secret_file" kind:"file" live:"true"`
	ReplacesSecret string        `yaml:"replaces_secret" kind:"name" live:"true"`
	Rotate         time.Duration `yaml:"rotate" min:"0s" max:"8760h"`
	Keys           string        `yaml:"keys" enum:"one,audio-video,quality" live:"true"`
	Public         bool          `yaml:"public" live:"true"`
	KeyServer      KeyServer     `yaml:"key_server"`
}

// KeyServer is a DRM vendor's server. It is off while URL is not given.
type KeyServer struct {
	URL           string        `yaml:"url" kind:"keyserver" live:"true"`
	Header        string        `yaml:"header" kind:"name" live:"true"`
	HeaderFile    string        `yaml:"header_file" kind:"file" live:"true"`
	CAFile        string        `yaml:"ca_file" kind:"file" live:"true"`
	Timeout       time.Duration `yaml:"timeout" min:"100ms" max:"15s" live:"true"`
	ContentPrefix string        `yaml:"content_prefix" kind:"name" live:"true"`
	Systems       []string      `yaml:"systems" enum:"widevine,playready,fairplay" words:"true" live:"true"`

	WidevineURL            string `yaml:"widevine_url" kind:"text" live:"true"`
	PlayReadyURL           string `yaml:"playready_url" kind:"text" live:"true"`
	FairPlayURL            string `yaml:"fairplay_url" kind:"text" live:"true"`
	FairPlayCertificateURL string `yaml:"fairplay_certificate_url" kind:"text" live:"true"`

	Value string      `yaml:"-" file:"header_file" live:"true"`
	Roots Authorities `yaml:"-" file:"ca_file" live:"true"`
}

// EdgeDRM is to whom an edge delivers content keys.
type EdgeDRM struct {
	Public bool `yaml:"public" live:"true"`
}

const (
	minRotate = 10 * time.Second
	// drmSecretFile is the name of the secret that an origin makes in store.dir.
	drmSecretFile = "drm.secret"
)

func defaultDRM() DRM {
	return DRM{Rotate: 24 * time.Hour, Keys: string(drm.One),
		KeyServer: KeyServer{Header: "Authorization", Timeout: 5 * time.Second, Systems: []string{"widevine", "playready", "fairplay"}}}
}

const keyServerExample = "the vendor's URL for SPEKE 2.0, as in https://keys.drm.example/speke/v2"

// checkKeyServer allows a query, and repeats none of the URL.
func checkKeyServer(s string) error {
	address, query, _ := strings.Cut(s, "?")
	switch u, err := url.Parse(address); {
	case err == nil && u.User != nil:
		return errorf("must not have a user or password: put Basic and their base64 into the file that header_file names")
	case checkURL(address) != nil:
		return errorf("is not a URL: allowed is " + keyServerExample)
	case strings.ContainsFunc(query, func(r rune) bool { return r <= ' ' || r > '~' || r == '#' }):
		return errorf("its query has a character that must be percent-encoded, as in %%20 for a space")
	}
	return nil
}

// withoutQuery hides the query of a URL, which may be a credential.
func withoutQuery(s string) string {
	if address, _, ok := strings.Cut(s, "?"); ok {
		return address + "?***"
	}
	return s
}

func (k *KeyServer) playerURLs() [][2]string {
	return [][2]string{{"widevine_url", k.WidevineURL}, {"playready_url", k.PlayReadyURL}, {"fairplay_url", k.FairPlayURL},
		{"fairplay_certificate_url", k.FairPlayCertificateURL}}
}

// LicenseURLs returns the URLs of the vendor that players request.
func (k *KeyServer) LicenseURLs() (all []string) {
	for _, u := range k.playerURLs() {
		if u[1] != "" {
			all = append(all, u[1])
		}
	}
	return all
}

// readFiles leaves out secret_file. An origin that has lost it still serves what is not encrypted, and can be restored.
func (c *DRM) readFiles(s *source) {
	k := &c.KeyServer
	if k.CAFile != "" {
		k.Roots = s.readRoots("drm.key_server.ca_file", k.CAFile)
	}
	if k.HeaderFile == "" {
		return
	}
	text, ok := s.readFile("drm.key_server.header_file", k.HeaderFile, true)
	k.Value = strings.TrimSpace(string(text))
	if name, value, _ := strings.Cut(k.Value, ":"); strings.EqualFold(name, k.Header) {
		k.Value = strings.TrimSpace(value)
	}
	if ok && (k.Value == "" || len(k.Value) > 8<<10 || strings.ContainsFunc(k.Value, func(r rune) bool { return r < ' ' || r > '~' })) {
		s.badf("drm.key_server.header_file", "%s must have one line with the value of %s, as in: Bearer 4f1c2b9a8e7d", k.HeaderFile, k.Header)
	}
}

func (c *DRM) check(s *source) {
	if c.Rotate != 0 && (c.Rotate < minRotate || c.Rotate%time.Second != 0) {
		s.badf("drm.rotate", "%s: allowed are 0s (never) and whole seconds from %s", c.Rotate, minRotate)
	}
	if c.Public {
		s.warnf("drm.public", "every client that access.mode admits receives weir's own keys, so a CDN that pulls from this origin has to check its viewers")
	}
	k := &c.KeyServer
	if k.URL == "" {
		if (k.HeaderFile != "" || k.LicenseURLs() != nil) && !s.reported("drm.key_server.url") {
			s.badf("drm.key_server.url", "is missing, so titles would have weir's own keys and no DRM: give the vendor's SPEKE 2.0 URL, or delete drm.key_server")
		}
		return
	}
	if u, err := url.Parse(k.URL); err == nil && u.Scheme == "http" && !Loopback(u.Hostname()+":0") && u.Hostname() != "::1" {
		s.badf("drm.key_server.url", "%s would send the keys unencrypted: use https", withoutQuery(k.URL))
	}
	if !web.IsToken(k.Header) {
		s.badf("drm.key_server.header", "%q is not the name of a header field", k.Header)
	}
	s.distinct("drm.key_server.systems", k.Systems)
	if len(k.Systems) == 0 {
		s.badf("drm.key_server.systems", "is empty: allowed are widevine, playready and fairplay")
	}
	for _, p := range k.playerURLs() {
		u, err := url.Parse(p[1])
		if p[1] != "" && (err != nil || u.User != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || strings.ContainsAny(p[1], "\" {")) {
			s.badf("drm.key_server."+p[0], "is not a URL that players can request, as in https://drm.example/license")
		}
	}
}

// KeySettings returns the section drm for an origin whose records are in that file; "": in memory.
func (c *Origin) KeySettings(recordsFile string) *drm.Settings {
	d, k := &c.DRM, &c.DRM.KeyServer
	out := &drm.Settings{Rotate: d.Rotate, Layout: drm.Layout(d.Keys), Guarded: c.Access.Mode != AccessOpen, Public: d.Public,
		Secret: drm.SecretFile{Name: d.SecretFile, Replaces: d.ReplacesSecret, Read: readContentSecret}}
	if f := &out.Secret; f.Name == "" {
		f.Make, f.Seeds = !c.InFleet(), c.Peer.Keys
		if recordsFile != "" {
			made := filepath.Join(filepath.Dir(recordsFile), drmSecretFile)
			if c.InFleet() || c.Peer.On() {
				f.Shared = made
			}
			if _, err := os.Stat(made); f.Make || !errors.Is(err, fs.ErrNotExist) { // an origin that joins a fleet keeps its secret
				f.Name = made
			}
		}
	}
	if u, err := url.Parse(k.URL); k.URL != "" && err == nil {
		out.Server = &drm.Server{URL: u, Header: k.Header, Value: k.Value, Roots: k.Roots.Pool(), Timeout: k.Timeout, ContentPrefix: k.ContentPrefix,
			Licenses:            map[string]string{drm.Widevine: k.WidevineURL, drm.PlayReady: k.PlayReadyURL, drm.FairPlay: k.FairPlayURL},
			FairPlayCertificate: k.FairPlayCertificateURL}
		for name, id := range map[string]string{"widevine": drm.Widevine, "playready": drm.PlayReady, "fairplay": drm.FairPlay} {
			if slices.Contains(k.Systems, name) {
				out.Server.Systems = append(out.Server.Systems, id)
			}
		}
	}
	return out
}

func readContentSecret(file string) (string, error) {
	text, err := ReadFile(file)
	if err != nil {
		return "", err
	}
	return ParseSecret(file, text, minPeer)
}
