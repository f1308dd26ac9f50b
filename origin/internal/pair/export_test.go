package pair

import "time"

// Pause makes the Link believe that its process has not run for d, which a fake clock cannot do.
func (l *Link) Pause(d time.Duration) { l.pulse.Store(new(time.Now().Add(-d))) }
