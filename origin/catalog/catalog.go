// Package catalog tells apps which channels and films an origin has, and what is on.
package catalog

import "weir/origin/catalog/internal/guide"

// A Programme is what a channel shows between two times.
type Programme = guide.Programme
