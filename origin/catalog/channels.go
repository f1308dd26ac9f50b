package catalog

// TakeChanges has the catalogue call [Options.Contents] and [Options.Changes] once, as each request does.
func (c *Catalog) TakeChanges() { c.view() }

// Listings returns a function that gives what the catalogue says of each channel now. It is quick for many channels.
// Its results hold for as long as later calls return an equal revision.
func (c *Catalog) Listings() (_ func(name string) Listing, revision any) {
	v := c.view()
	return func(name string) Listing {
		if ch := v.table.get(name); ch != nil {
			return ch.Listing
		}
		return Listing{}
	}, v.table.state()
}
