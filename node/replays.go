package node

import "time"

// dvrGrace is how long a channel keeps its media after a start with a shorter dvr. No one can confirm what a file says.
const dvrGrace = 24 * time.Hour
