//go:build !race

package pair_test

const underRace = false
