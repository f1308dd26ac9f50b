package film

// shouldHave reports whether the source is a store whose own index names the version. A file that is missing
// anywhere else is no damage: the disk lacks what was added to the bucket, and the bucket what is still to be moved.
func (l *Library) shouldHave(from source, id versionID) bool {
	d, ok := from.(*depot)
	return ok && d.index.get(id.name).names(id)
}
