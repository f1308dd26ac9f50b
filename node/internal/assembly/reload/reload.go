// Package reload changes a running node in two steps: each part prepares its change, and then all commit.
//
// It promises that nothing changes if one part refuses.
package reload

// Changes are the parts of a reload that are ready to be put in force. What can fail has succeeded.
type Changes struct {
	commits, discards []func()
	OfFile            bool // the config file was read again
}

// Add takes in what puts one change in force and what frees it instead; nil: nothing is to be freed.
func (c *Changes) Add(commit, discard func()) {
	c.commits = append(c.commits, commit)
	if discard != nil {
		c.discards = append(c.discards, discard)
	}
}

// Commit puts all changes in force, in the order in which they were added.
func (c *Changes) Commit() {
	for _, f := range c.commits {
		f()
	}
}

// Discard frees what was prepared.
func (c *Changes) Discard() {
	for _, f := range c.discards {
		f()
	}
}

// ApplyNow puts in force at once what prepare gets ready. So an assembly makes a part in the same way as a reload.
func ApplyNow(prepare func(*Changes) error) error {
	var c Changes
	if err := prepare(&c); err != nil {
		c.Discard()
		return err
	}
	c.Commit()
	return nil
}
