package assets

// CutFrom returns the channels whose media viewers can fetch under the name of an asset, also of a removed one. A nil Library
// has none.
func (l *Library) CutFrom(name string) (channels []string) {
	if l != nil {
		list, _ := l.named(name)
		for _, p := range list {
			channels = append(channels, p.is.Info.Channel)
		}
	}
	return channels
}
