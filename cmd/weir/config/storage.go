package config

// S3 is the bucket for films and the archive of channels.
type S3 struct{}

func (c *Origin) readStorage(*source)  {}
func (c *Origin) checkStorage(*source) {}
