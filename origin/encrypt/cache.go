package encrypt

import (
	"context"
	"sync"
)

// A cache keeps files up to a limit, and drops the oldest first. Concurrent requests for a file make it once.
type cache struct {
	limit int

	mu    sync.Mutex // guards what follows
	files map[string]*entry
	order []string // of the files that are made
	bytes int
}

type entry struct {
	done chan struct{} // closed when data is set, or making it has failed
	data []byte        // nil: it has failed
}

// entryCost is about what an entry takes beside its data.
const entryCost = 512

// get returns the file of a name, or else what create returns. Errors are not kept: the next request tries for itself.
func (c *cache) get(ctx context.Context, name string, create func() ([]byte, error)) ([]byte, error) {
	for {
		c.mu.Lock()
		e, known := c.files[name]
		if !known {
			if e = (&entry{done: make(chan struct{})}); c.files == nil {
				c.files = map[string]*entry{}
			}
			c.files[name] = e
		}
		c.mu.Unlock()
		if !known {
			defer c.settle(name, e)
			data, err := create()
			if err == nil {
				e.data = data
			}
			return data, err
		}
		select {
		case <-e.done:
			if e.data != nil {
				return e.data, nil
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (c *cache) settle(name string, e *entry) {
	defer close(e.done)
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.data == nil {
		delete(c.files, name)
		return
	}
	c.order, c.bytes = append(c.order, name), c.bytes+cap(e.data)+entryCost
	for c.bytes > c.limit && len(c.order) > 1 {
		c.bytes -= cap(c.files[c.order[0]].data) + entryCost
		delete(c.files, c.order[0])
		c.order = c.order[1:]
	}
}
