//go:build !race

package tier

// Racing says that the test binary is built with the race detector.
const Racing = false
