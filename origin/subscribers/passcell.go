package subscribers

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/subscriber"
)

// A writtenPass is a pass as a cell of a CSV file has it.
type writtenPass struct{ name, end string }

// betweenPasses has the characters that may stand between two passes. No name of a package has one, but a date may.
const betweenPasses = ",;|\n"

var errNoPasses = errors.New("write each pass as its package and its end, such as final=2027-01-31 18:00, with commas between them")

// splitPasses returns the passes in a cell such as "cup=Jan 31, 2027, final=2027-05-30".
func splitPasses(cell string) (all []writtenPass, _ error) {
	text, _ := readText(cell)
	if isNone(strings.ToLower(text)) {
		return nil, nil
	}
	name, rest, more := strings.Cut(strings.Trim(text, betweenPasses+" "), "=")
	if !more {
		return nil, errNoPasses
	}
	for more {
		var end, next string
		end, rest, more = strings.Cut(rest, "=")
		if more {
			at := strings.LastIndexAny(end, betweenPasses)
			if at < 0 {
				return nil, errNoPasses
			}
			end, next = end[:at], end[at+1:]
		}
		all = append(all, writtenPass{name, strings.Trim(end, betweenPasses+" \r")})
		name = next
	}
	return all, nil
}

// readPasses returns the passes of a cell as a request has them.
func (c calendar) readPasses(cell string) (map[string]string, error) {
	written, err := splitPasses(cell)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	for i, pass := range written {
		name := subscriber.Fold(strings.TrimSpace(pass.name))
		end, err := c.read(pass.end)
		switch {
		case errors.Is(err, errNoDate), err == nil && end == "":
			return nil, fmt.Errorf("pass %d has no date as its end: write it as 2027-01-31 or 2027-01-31 18:00, or put the package into the column packages", i+1)
		case err != nil:
			return nil, fmt.Errorf("the end of pass %d: %w", i+1, err)
		case all[name] != "":
			return nil, fmt.Errorf("pass %d is for the same package as an earlier one: delete one", i+1)
		}
		all[name] = end
	}
	return all, nil
}

// removeOtherPasses has a row's passes replace those of an existing subscriber, as the other cells replace their fields.
func removeOtherPasses(given map[string]string, old *entry) {
	if given == nil || old == nil {
		return
	}
	for _, pass := range old.holdings(time.Now()).passes {
		if given[pass.Package] == "" {
			given[pass.Package] = ""
		}
	}
}

// passesCell returns the passes as an export has them.
func (h holdings) passesCell() string {
	all := make([]string, len(h.passes))
	for i, pass := range h.passes {
		all[i] = pass.Package + "=" + time.Unix(pass.Ends, 0).UTC().Format(time.RFC3339)
	}
	return strings.Join(all, ",")
}
