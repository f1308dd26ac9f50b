package config

// VOD is how files become films.
type VOD struct{}

func defaultVOD() VOD { return VOD{} }

func (c *Origin) checkVOD(*source) {}
