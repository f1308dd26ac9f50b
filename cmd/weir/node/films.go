package node

import "weir/cmd/weir/config"

// filmsPart is the library of films.
type filmsPart struct{}

func (b *originNode) openFilms(*config.Origin) error  { return nil }
func (b *originNode) serveFilms(*config.Origin) error { return nil }
