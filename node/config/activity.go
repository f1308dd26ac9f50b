package config

// Activity is what an origin keeps of subscribers' playbacks and refusals.
type Activity struct {
	Keep bool `yaml:"keep" live:"true"`
}
