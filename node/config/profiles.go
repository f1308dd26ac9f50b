package config

// Profiles is what an edge remembers for viewers.
type Profiles struct {
	Serve       bool `yaml:"serve" live:"true"`
	History     bool `yaml:"history" live:"true"`
	SelfService bool `yaml:"self_service" live:"true"`
}
