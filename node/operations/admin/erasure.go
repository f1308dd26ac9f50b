package admin

import (
	"context"
	"strings"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
)

// erasedObject stands in the list of changes for all that an entry has said of a subscriber who is removed.
const erasedObject = "a removed subscriber"

const eraseEvery = 3 * time.Second

// EraseNames takes removed subscribers out of the list of changes, until ctx is done. It goes by who is removed now, and so
// misses no way of removal, and none that came before a restart.
func EraseNames(ctx context.Context, changes *Changes, isRemoved func(name string) bool) error {
	for range loop.OnBeat(ctx, eraseEvery) {
		changes.Revise(func(c api.Change) (api.Change, bool) {
			object := objectWithout(isRemoved, &c)
			differs := object != c.Object
			c.Object = object
			return c, differs
		})
	}
	return nil
}

// objectWithout returns the object of a change without removed subscribers. It reads the texts of earlier releases too, and
// a name may have any of the signs that stand around it.
func objectWithout(isRemoved func(name string) bool, c *api.Change) string {
	var names []string
	switch object := c.Object; {
	case object == "" || object == erasedObject:
	case c.Action == actionRemoveMany: // "(2) ann, bob", up to release 1.2
		count, _, _ := strings.Cut(object, " ")
		return count
	case c.Action == actionPassOn: // "POST /api/v1/subscribers/ann/link"
		if _, rest, found := strings.Cut(object, " /api/v1/subscribers/"); found {
			name, _, _ := strings.Cut(rest, "/")
			names = []string{name}
		}
	case c.Action == actionEndSessions || c.Action == actionLiftBlock: // "ann", "account ann" or "device 5f3a ann"
		names = []string{object, strings.TrimPrefix(object, "account ")}
		if words := strings.SplitN(object, " ", 3); len(words) == 3 && words[0] == "device" {
			names = append(names, words[2])
		}
	case strings.HasPrefix(c.Action, actionRevoke) || c.Action == actionLiftRevoked: // "subject ann", or "ann" if it has failed
		names = []string{object, strings.TrimPrefix(object, "subject ")}
	case isAboutSubscriber(c.Action): // "ann", or "ann: suspended"
		names = []string{object}
		if end := strings.LastIndex(object, ": "); end > 0 {
			names = append(names, object[:end])
		}
	}
	for _, name := range names {
		if isRemoved(name) {
			return erasedObject
		}
	}
	return c.Object
}

// isAboutSubscriber reports whether an action changes a subscriber, their password or their passes.
func isAboutSubscriber(action string) bool {
	return strings.Contains(action, " subscri") || strings.Contains(action, " pass")
}
