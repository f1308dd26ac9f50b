package config

import "os"

// AdminKeys are what a command needs of a config to reach its node.
type AdminKeys struct {
	Listen, TokenFile string // of an origin, an edge or an encoder
	State             string // of weir serve, if its file names one
}

// ReadAdmin reads those keys of a config of that kind. It reads no file that the config names, and ignores what is
// wrong with other keys: the node runs on while an operator edits its file.
func ReadAdmin(file, kind string) (AdminKeys, error) {
	f, err := os.Open(file) // load keeps only the text of this error
	if err != nil {
		return AdminKeys{}, err
	}
	defer f.Close()
	switch kind {
	case KindServe:
		var c Serve
		_, err = load(file, &c, nil)
		return AdminKeys{State: c.State}, err
	case KindEdge:
		c := DefaultEdge()
		_, err = load(file, c, nil)
		return AdminKeys{Listen: c.Admin.Listen, TokenFile: c.Admin.TokenFile}, err
	}
	c := DefaultOrigin()
	_, err = load(file, c, nil)
	return AdminKeys{Listen: c.Admin.Listen, TokenFile: c.Admin.TokenFile}, err
}
