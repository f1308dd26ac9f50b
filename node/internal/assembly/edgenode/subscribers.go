package edgenode

import (
	"weir/edge"
	"weir/edge/subscribers"
	titles "weir/internal/protocol/lineup"
	"weir/node/config"
)

// admitSubscribers makes the edge's copy of the subscribers, if there are any, and has their streams counted.
func (e *Part) admitSubscribers(cfg *config.Edge, o *edge.Options) {
	o.Plays = e.streams.Plays
	o.TokenPlays = func() bool { return e.live.Get().Tokens.StreamsPer == config.StreamsPerChannel }
	if !cfg.Subscribers.On() {
		return
	}
	e.subscribers = subscribers.New(subscribers.Options{
		Secret:  cfg.Subscribers.Secret,
		Origins: e.subscribersOrigins,
		File:    cfg.SubscribersFile(),
		Lineup:  func() *titles.Lineup { return e.edge.Lineup() },
		Clients: e.clients,
		Changed: func() { e.edge.Readmit() }, // not called before Run
		Log:     e.Log, Registerer: e.Registry,
	})
	e.setSubscribersSecrets(cfg)
	o.Subscribers, o.Public = e.subscribers, !cfg.Subscribers.Required()
	e.Life.Background("subscribers of the edge", e.subscribers.Run)
	e.Life.ReadFirst("saved subscribers", e.subscribers.ReadSaved)
	e.ReadyAfter = append(e.ReadyAfter, e.subscribers.Started())
	e.State.LacksSubscribers = e.subscribers.Missing
	e.serveApps(o)
	e.serveProfiles(cfg, o)
}

func (e *Part) setSubscribersSecrets(cfg *config.Edge) {
	if e.subscribers == nil {
		return
	}
	if err := e.subscribers.SetSecrets(cfg.Subscribers.Secrets()); err != nil {
		e.Log.Error("the new secrets of subscribers cannot be used: the previous ones stay in force", "error", err)
	}
}

// subscribersOrigins returns the origins of the default route, or else those of the route for live channels.
func (e *Part) subscribersOrigins() []edge.Origin {
	if own := e.origins.List(); len(own) > 0 {
		return own
	}
	return e.previewOrigins("/live/")
}
