package encryption

import (
	"weir/internal/media"
	"weir/origin/policy"
)

// What an origin of a fleet may be unable to do.
const (
	abilityEncrypt   = "encrypt"
	abilityFetchKeys = "fetch_keys"
)

// Unable says, by ability, why this origin lacks that.
func (s *Service) Unable() map[string]string {
	why := map[string]string{}
	if s.o.Keys.LacksSecret() {
		why[abilityEncrypt] = "lacks the secret of content keys (drm.secret_file)"
	}
	if s.o.Keys.LacksKeyServer() {
		why[abilityFetchKeys] = "receives no keys from the key server (drm.key_server)"
	}
	return why
}

// Requires reports whether a channel's origin needs one of those abilities. It does not block.
func (s *Service) Requires(channel, ability string) bool {
	title := policy.Channel + channel
	switch scheme := s.Listed().Of(title); ability {
	case abilityEncrypt:
		return scheme != media.Clear
	case abilityFetchKeys:
		return s.o.Keys.NeedsKeyServer(title, scheme)
	}
	return false
}
