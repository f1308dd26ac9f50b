package records

import (
	"context"
	"iter"
)

// ProfilesFile is the name of the [TableFile] in store.dir that has viewers' profiles.
const ProfilesFile = "profiles.db"

// ActivityFile is the name of the one that has subscribers' playbacks and refusals.
const ActivityFile = "activity.db"

// A Table has values that are too many, and change too often, to be records. No node holds them in memory, they have no
// versions, and writing them delays no record.
type Table interface {
	// Get returns the values that keys had at one moment, with nil for those that have none.
	Get(ctx context.Context, keys []string) ([][]byte, error)
	// Update lets change replace the values of distinct keys, atomically and durably. Nil removes a key.
	Update(ctx context.Context, keys []string, change func(values [][]byte)) error
	// Scan returns some rows that follow a cursor, and the cursor after them. "" is the start, and no rows are the end.
	Scan(ctx context.Context, cursor string, keysOnly bool) (rows []Row, next string, err error)
}

// A Row is a key of a [Table] with its value.
type Row struct {
	Key   string
	Value []byte
}

// Pages yields all rows of a table, and at most one error. A row that changes meanwhile may come twice.
func Pages(ctx context.Context, t Table, keysOnly bool) iter.Seq2[[]Row, error] {
	return func(yield func([]Row, error) bool) {
		for cursor := ""; ; {
			rows, next, err := t.Scan(ctx, cursor, keysOnly)
			if err != nil {
				yield(nil, err)
				return
			}
			if len(rows) == 0 || !yield(rows, nil) {
				return
			}
			cursor = next
		}
	}
}

// CopyRows writes all rows of one table into another.
func CopyRows(ctx context.Context, to, from Table) error {
	for rows, err := range Pages(ctx, from, false) {
		if err != nil {
			return err
		}
		keys, values := make([]string, len(rows)), make([][]byte, len(rows))
		for i, row := range rows {
			keys[i], values[i] = row.Key, row.Value
		}
		if err := to.Update(ctx, keys, func(stored [][]byte) { copy(stored, values) }); err != nil {
			return err
		}
	}
	return nil
}
