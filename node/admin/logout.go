package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// maxLogouts is how many are kept of each holder. With that many, the holder's logins before them end too.
const maxLogouts = 256

// logouts are the logins that have ended before they expire. A login is known by its holder and its expiry.
type logouts struct {
	file string // "": they are only in memory

	mu    sync.Mutex         // guards ended
	ended map[string][]int64 // the expiries in Unix seconds, ascending, by [caller.label]
}

func (l *logouts) load() error {
	text, err := os.ReadFile(l.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &l.ended)
}

func (l *logouts) has(holder string, expires time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	ended := l.ended[holder]
	i, found := slices.BinarySearch(ended, expires.Unix())
	return found || i == 0 && len(ended) >= maxLogouts
}

// nextExpiry returns that of a login which is made now. It is a little later if a login of this second has ended already.
func (l *logouts) nextExpiry(holder string) time.Time {
	expires := loginEnd()
	for l.has(holder, expires) {
		expires = expires.Add(time.Second)
	}
	return expires
}

// add ends a login. After an error it has ended only until the node stops.
func (l *logouts) add(holder string, expires time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := append(l.ended[holder], expires.Unix())
	slices.Sort(own)
	next := map[string][]int64{holder: own[max(0, len(own)-maxLogouts):]}
	for other, ended := range l.ended {
		if other != holder && len(ended) > 0 && slices.Max(ended) >= time.Now().Unix() {
			next[other] = ended
		}
	}
	l.ended = next
	text, err := json.Marshal(l.ended)
	if err != nil || l.file == "" {
		return err
	}
	return disk.Replace(disk.Private(), l.file, text)
}

// logOut ends the login that a request shows.
func (l *logins) logOut(r *http.Request) (int, any, error) {
	by := callerOf(r)
	if !by.login {
		return 0, nil, api.BadRequest("only a login can log out: to end a lasting token, replace it")
	}
	if err := l.guard.logouts.add(by.label(), by.Expires); err != nil {
		return 0, nil, fmt.Errorf("the login has ended, but works again after a restart of the node: %w", err)
	}
	return http.StatusOK, by.Caller, nil
}
