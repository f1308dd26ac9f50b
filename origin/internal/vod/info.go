package vod

// Info returns the programme of a name.
func (l *Library) Info(name string) (Info, bool) {
	if p := l.get(name); p != nil {
		return p.is.Info, true
	}
	return Info{}, false
}
