package config

import (
	"maps"
	"slices"

	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/origin/policy"
)

// Protection is whether a channel is encrypted.
type Protection struct {
	Encryption   string `yaml:"encryption" enum:"none,cbcs,cenc,cbcs-cenc,aes-128" live:"true"`
	ClearOutputs bool   `yaml:"clear_outputs" live:"true"`
}

// schemeOf returns the scheme of a key that has been checked. A config made in code may leave it empty.
func schemeOf(text string) media.Scheme {
	if text == api.NoEncryption {
		return media.Clear
	}
	return media.Scheme(text)
}

// EncryptionRules returns all that the config says of encryption. An entry that is as clear as its default says nothing.
func (c *Origin) EncryptionRules() policy.Rules {
	rules := policy.Rules{}
	add := func(area, name, text string) {
		if scheme := schemeOf(text); text != "" && (scheme != media.Clear || rules[area] != media.Clear) {
			rules[area+name] = scheme
		}
	}
	add(policy.Channel, "", c.Channels.Defaults.Encryption)
	add(policy.Video, "", c.VOD.Encryption)
	for name, ch := range c.Channels.notable() {
		add(policy.Channel, name, ch.Encryption)
	}
	for _, f := range c.Catalog.Films {
		add(policy.Video, f.Name, f.Encryption)
	}
	return rules
}

// Encrypts reports whether the config protects any title.
func (c *Origin) Encrypts() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.EncryptionRules())), func(s media.Scheme) bool { return s != media.Clear })
}

// protection checks that of a channel. own reports whether the channel sets one of these keys itself.
func (s *source) protection(key string, ch *Channel, own func(...string) bool) {
	if schemeOf(ch.Encryption) != media.Clear && len(ch.Outputs) > 0 && !ch.ClearOutputs && own("encryption", "outputs", "clear_outputs") {
		s.warnf(key+".outputs", "does nothing: the channel has encryption %s, and outputs are not encrypted: allow that with clear_outputs: true", ch.Encryption)
	}
}
