package config

import (
	"net/url"
	"slices"
	"strings"
)

// maxAdminOrigins limits admin.origins: each is asked whenever the operator's page renews its channels.
const maxAdminOrigins = 16

// EdgeAdmin is the admin listener of an edge, and how it reaches those of the origins.
type EdgeAdmin struct {
	Admin `yaml:",embed"`

	Origins         []string `yaml:"origins" kind:"url" live:"true"`
	OriginTokenFile string   `yaml:"origin_token_file" kind:"file" live:"true"`

	OriginToken string `yaml:"-" file:"origin_token_file" live:"true"`
}

func (a *EdgeAdmin) readFiles(s *source) {
	a.Admin.readFiles(s)
	if a.OriginTokenFile != "" {
		a.OriginToken = readSecret(s, "admin.origin_token_file", a.OriginTokenFile, minCluster)
	}
}

func (a *EdgeAdmin) check(s *source) {
	a.Admin.check(s)
	if len(a.Origins) > maxAdminOrigins {
		s.badf("admin.origins", "%d origins: at most %d are allowed", len(a.Origins), maxAdminOrigins)
	}
	for i, text := range a.Origins {
		if u, err := url.Parse(text); err == nil && strings.Trim(u.Path, "/") != "" {
			s.badf("admin.origins", "%q: leave out everything after the port, as in http://origin1:9180", text)
		}
		if slices.Contains(a.Origins[:i], text) {
			s.badf("admin.origins", "%q is given twice", text)
		}
	}
	if a.OriginTokenFile != "" && len(a.Origins) == 0 {
		s.warnf("admin.origin_token_file", "does nothing: admin.origins names no origin")
	}
}
