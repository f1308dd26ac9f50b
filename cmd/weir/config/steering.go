package config

import (
	"net/url"
	"time"
)

// Steering is how an edge tells players which edge to play from. It is off while
// Public is not given.
type Steering struct {
	Public string        `yaml:"public" kind:"public"`
	TTL    time.Duration `yaml:"ttl" min:"1s" max:"1h"`

	ByQuality bool `yaml:"by_quality" live:"true"`
}

const publicExample = "how viewers reach this edge, as in https://edge1.example or https://edge1.example:8443"

// publicOrigin allows what takes the place of another edge's scheme, host and port.
func publicOrigin(s string) (string, error) {
	o, err := webOrigin(s)
	if u, bad := url.Parse(o); err == nil && bad == nil && (u.Scheme == "http" || u.Scheme == "https") && len(o) <= 128 {
		return o, nil
	}
	err = errorf("%q is not allowed: it is "+publicExample+", without a path, at most 128 bytes", s)
	if near := nearOrigin(s); near != "" {
		err = errorf("%w; did you mean %s?", err, near)
	}
	return "", err
}

func (c *Edge) checkSteering(s *source) {
	st := &c.Steering
	if st.TTL%time.Second != 0 {
		s.badf("steering.ttl", "%s: players know whole seconds only", short(st.TTL))
	}
	switch {
	case st.Public == "":
		if st.TTL != DefaultEdge().Steering.TTL && s.given("steering.ttl") {
			s.warnf("steering.ttl", "does nothing: players are not told where to play from while steering.public is not given")
		}
	case !c.Cluster.On():
		s.badf("steering.public", "needs a cluster, whose other edges players are sent to: give cluster.secret_file and cluster.join, or delete this key")
	case !c.Playlists.Read:
		s.badf("steering.public", "contradicts playlists.read false: players hear of it by the playlists")
	}
}
