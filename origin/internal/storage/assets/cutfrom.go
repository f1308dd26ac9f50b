package assets

// Removed returns the names of the assets that were removed, and whose media are still served. A nil Library has none.
func (l *Library) Removed() (names []string) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range l.dirs {
		if l.all[name] == nil {
			names = append(names, name)
		}
	}
	return names
}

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
