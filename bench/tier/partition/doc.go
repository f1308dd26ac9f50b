// Package partition tests the subscribers of a pair and an edge together, under a fake clock, while origins are cut off
// and restored.
package partition
