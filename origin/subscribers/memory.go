package subscribers

import (
	"context"
	"fmt"
)

// What subscribers take of the heap, in bytes, beside the texts of their names, IDs and notes.
const (
	atOrigin  = 360 // in the index
	atEdge    = 120 // in an edge's copy
	inSurvey  = 110 // for a row of an import, until all rows are checked
	inEdit    = 220 // for a row that is checked, until it is stored
	inHistory = 64  // in the feed's log, which stops growing at maxLog
	usualText = 50  // of a subscriber whose record was not read yet

	// fileCopies is how often an import may hold its file: in pieces, joined, and converted to UTF-8.
	fileCopies = 3
)

// A memory refuses operations for which the process has no room. It would else be killed, and again after each start,
// since it loads all subscribers and finishes their import.
type memory struct {
	check    func(need int64, what, remedy string) error // [Options.CheckMemory]
	withEdge bool
}

func newMemory(o *Options) memory {
	if o.CheckMemory == nil {
		return memory{check: func(int64, string, string) error { return nil }}
	}
	return memory{o.CheckMemory, o.WithEdge}
}

// ofNew returns what further subscribers take for good, whose texts have so many bytes together.
func (m memory) ofNew(subscribers, text int64) int64 {
	need := subscribers*atOrigin + text + min(subscribers*inHistory, 2*maxLog)
	if m.withEdge {
		need += subscribers * atEdge
	}
	return need
}

const (
	addMemory   = "give it more memory"
	splitOrGrow = "split the file, or " + addMemory
)

// AdmitFile returns an error if there is no memory to read an import's file of some size, of which a part is read already.
func (b *Bulk) AdmitFile(size, read int64) error {
	return b.memory.check(fileCopies*size-read, "nothing was imported: reading the file needs", splitOrGrow)
}

// AdmitReturn returns an error if there is no memory for so many further subscribers.
func (rs *Restores) AdmitReturn(missing int) error {
	n := int64(missing)
	return rs.memory.check(rs.memory.ofNew(n, n*usualText), fmt.Sprintf("nothing was restored: the %d missing subscribers need", n),
		"name fewer of them, or "+addMemory)
}

// checkMemory counts the rows before anything is kept of them. It takes each to be a change.
func (im *importer) checkMemory(ctx context.Context, m memory) (rows int64, _ error) {
	var added, text int64
	for row, err := range im.rows() {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if err != nil {
			continue // plan reports it
		}
		rows++
		if rows > maxRows { // survey refuses the file, and keeps no more than these
			break
		}
		name, _ := readText(row.cells[fieldName])
		if old, _ := im.replica.find(name); old == nil {
			added++
			text += int64(len(name) + len(row.cells[fieldExternalID]) + len(row.cells[fieldNote]))
		}
	}
	size := int64(len(im.body)) // an edit keeps the text of its row
	planning := rows*(inSurvey+inEdit) + size
	if lasting := m.ofNew(added, text); lasting > planning {
		return rows, m.check(lasting, fmt.Sprintf("nothing was imported: the %d new subscribers need", added), "import fewer, or "+addMemory)
	}
	return rows, m.check(planning, fmt.Sprintf("nothing was imported: the %d rows need", rows), splitOrGrow)
}
