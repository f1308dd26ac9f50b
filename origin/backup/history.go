package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// historyDir is where the edge of weir serve has the history of its viewers, below [Store.State]. That is large, and none of
// its files ever changes. So a backup walks it as it does the store, and a snapshot does without.
const historyDir = "edge/viewers/history"

func isHistory(listedAs string) bool { return strings.HasPrefix(listedAs, statePrefix+historyDir+"/") }

// walkHistory visits the files of the history, if the store has one.
func walkHistory(ctx context.Context, s Store, visit func(listedAs string, info fs.FileInfo, from *os.Root, name string) error) error {
	if len(s.StateDirs) == 0 {
		return nil
	}
	root, err := os.OpenRoot(filepath.Join(s.State, historyDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer root.Close()
	return walk(ctx, directory{Root: root}, ".", func(name string, info fs.FileInfo) error {
		if info.IsDir() || path.Ext(name) == ".new" { // that is being written
			return nil
		}
		return visit(statePrefix+historyDir+"/"+name, info, root, name)
	})
}

// syncHistory makes a restored history durable. A sync after each of its files would take an hour.
func syncHistory(state string) error {
	root, err := os.OpenRoot(filepath.Join(state, historyDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer root.Close()
	return directory{Root: root}.sync()
}
