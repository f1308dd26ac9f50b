package edge

import "path/filepath"

// rightsFile returns the file that keeps the rights of a route's titles over a restart, or "".
func (r *route) rightsFile(o *Options) string {
	file := o.RightsFile
	if file == "" && o.CacheDir != "" { // the disk serves titles while no origin responds
		file = filepath.Join(o.CacheDir, "RIGHTS")
	}
	if file == "" || r.upstream.ID == "" {
		return file
	}
	return file + "." + r.upstream.ID
}

func (o *Options) knowsCountries() bool { return o.Countries != nil && o.Countries.Loaded() }

// LimitsTitles reports whether a title of some route is limited to countries. It is for cmd/weir.
func (e *Edge) LimitsTitles() bool {
	for _, r := range e.byName() {
		if table := r.origins.Rights(); table != nil && table.Limited > 0 {
			return true
		}
	}
	return false
}

// rightsWarnings says if titles or packages are limited to countries, and the edge cannot tell where a viewer is.
func (e *Edge) rightsWarnings() []string {
	if e.opts.knowsCountries() || !e.LimitsTitles() && (e.opts.Subscribers == nil || !e.opts.Subscribers.HasCountries()) {
		return nil
	}
	return []string{"titles or packages are limited to countries, and the edge refuses them to all viewers: set tokens.countries_file"}
}
