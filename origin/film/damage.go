package film

import (
	"context"
	"slices"
	"strings"

	"weir/internal/blob"
)

// shouldHave reports whether the source is a store whose own index names the version. A file that is missing
// anywhere else is no damage: the disk lacks what was added to the bucket, and the bucket what is still to be moved.
func (l *Library) shouldHave(from source, id versionID) bool {
	d, ok := from.(*depot)
	return ok && d.index.get(id.name).names(id)
}

// findSubstitutes compares the index with the versions that are stored. A copy of a directory that was made while a
// film was replaced may lack the version that its index names, and have the former one.
func (l *Library) findSubstitutes(ctx context.Context) error {
	films := l.main.index.all()
	others := map[string][]blob.Info{} // by name: the manifests of versions that the index does not name
	stored := map[string]bool{}
	for object, err := range l.main.store.List(ctx, manifestPrefix, "") {
		if err != nil {
			return err
		}
		if id, ok := parseID(strings.TrimPrefix(object.Key, manifestPrefix)); ok && films[id.name].names(id) {
			stored[id.name] = true
		} else if ok {
			others[id.name] = append(others[id.name], object)
		}
	}
	for name, r := range films {
		if r.Removed || stored[name] && others[name] == nil {
			continue
		}
		slices.SortFunc(others[name], func(a, b blob.Info) int { return b.Modified.Compare(a.Modified) })
		candidates := others[name]
		if stored[name] {
			candidates = slices.Insert(candidates, 0, blob.Info{Key: r.id().manifestKey()})
		}
		var whole *Info
		for _, object := range candidates {
			id, _ := parseID(strings.TrimPrefix(object.Key, manifestPrefix))
			var err error
			if whole, err = l.main.whole(ctx, id); err != nil {
				return err
			} else if whole != nil {
				break
			}
		}
		switch {
		case whole == nil:
			l.markDamaged(r.id())
		case whole.Version != r.Version:
			whole.Title, whole.Description, whole.Tags, whole.Made = r.Title, r.Description, r.Tags, r.Made
			l.listing.mu.Lock()
			l.listing.substitutes[r.id()] = &record{Info: *whole}
			l.listing.mu.Unlock()
			l.show(name)
		}
	}
	l.wakeCopying() // which warns if the peer lacks them too
	return nil
}

// markDamaged has the warnings name a film, while viewers get that version.
func (l *Library) markDamaged(id versionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if shown, _ := l.listing.get(id.name); len(l.damaged) < maxDamaged && shown.names(id) {
		l.damaged[id.name] = id.version
	}
}
