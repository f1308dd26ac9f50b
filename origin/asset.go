package origin

// Asset returns one of [Origin.Assets]. It costs the same however many there are.
func (o *Origin) Asset(name string) (AssetInfo, bool) {
	if o.store == nil {
		return AssetInfo{}, false
	}
	return o.assets.Info(name)
}
