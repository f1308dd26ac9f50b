package guide

import "weir/internal/storage/spill"

// A Disk is where large texts are kept.
type Disk = spill.Disk

// A Spool is one of those texts.
type Spool = spill.Spool
