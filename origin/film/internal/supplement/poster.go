package supplement

import "weir/internal/format/imagefile"

// MaxPoster bounds the file of a poster.
const MaxPoster = imagefile.MaxBytes

// SetPoster puts an image at a path as JPEG. nil removes it.
func (l *Layer) SetPoster(path string, file []byte) error {
	delete(l.Posters, path)
	if file == nil {
		return nil
	}
	file, err := imagefile.JPEG(file)
	if err != nil {
		return err
	}
	if l.Posters == nil {
		l.Posters = map[string][]byte{}
	}
	l.Posters[path] = file
	return nil
}
