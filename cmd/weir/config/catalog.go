package config

// Catalog is what apps are told of channels and films.
type Catalog struct{}

// Listing is what the catalogue says of a channel.
type Listing struct{}

func defaultCatalog() Catalog { return Catalog{} }

func (c *Origin) readCatalog(*source)  {}
func (c *Origin) checkCatalog(*source) {}
