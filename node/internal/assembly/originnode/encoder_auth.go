package originnode

import (
	"slices"
	"strings"

	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/settings"
	"weir/node/internal/titles/publishers"
	"weir/origin"
	"weir/origin/jobs"
)

// An encoderAuth tells the service's own encoders from other publishers, who may be customers.
type encoderAuth struct {
	config     func() *config.Origin // in force
	keyed      bool                  // else only this machine reaches the ingest listener
	publishers *publishers.Keys
	keyring    origin.Keyring
	pieces     *jobs.Dispatcher // admits only the publishers that vod.encoders names
}

func newEncoderAuth(inForce func() *config.Origin, all *publishers.Keys, q *jobs.Queue) *encoderAuth {
	a := &encoderAuth{config: inForce, keyed: inForce().Ingest.Keyed(), publishers: all}
	a.pieces = &jobs.Dispatcher{Queue: q, Publisher: a.publisher}
	return a
}

// publisher returns who has a key, and whether vod.encoders names them.
func (a *encoderAuth) publisher(secret string) (name string, isEncoder bool) {
	all := a.publishers.All()
	for i := range a.keyring.Having(all, secret) {
		return all[i].Name, slices.Contains(a.config().VOD.Encoders, all[i].Name)
	}
	return "", false
}

// isEncoder reports whether a request has the key of a publisher in vod.encoders.
func (a *encoderAuth) isEncoder(req *web.Request) bool {
	_, err := a.pieces.Admit(req)
	return err == nil
}

func (a *encoderAuth) trust(req *web.Request) reports.Trust {
	if a.isEncoder(req) {
		return reports.Member
	}
	return reports.Stranger
}

// identify returns who requests the settings.
func (a *encoderAuth) identify(req *web.Request) settings.Publisher {
	if !a.keyed {
		return settings.Publisher{Known: true, Own: true}
	}
	all := a.publishers.All()
	for i := range a.keyring.Having(all, strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")) {
		p := &all[i]
		named := slices.Contains(a.config().VOD.Encoders, p.Name)
		own := named || len(p.Channels) == 0 || slices.Contains(p.Channels, "*")
		return settings.Publisher{Known: true, Own: own, Reports: named && a.isEncoder(req)}
	}
	return settings.Publisher{}
}
