package main

import (
	"weir/internal/blob"
	"weir/internal/disk"
	"weir/internal/limit"
	"weir/internal/spool"
	"weir/internal/web"
)

// Types of internal packages that exported names mention, as the generated
// tests call them. Programs outside cannot name them, so that they may be
// renamed and replaced: write here what stands in their place.
type (
	blobInfo          = blob.Info
	blobStore         = blob.Store
	diskFS            = disk.FS
	limitClients      = limit.Clients
	spoolSlab         = spool.Slab
	webFreshness      = web.Freshness
	webHandler        = web.Handler
	webHeader         = web.Header
	webHeld           = web.Held
	webPendingRequest = web.PendingRequest
	webRange          = web.Range
	webRequest        = web.Request
	webResponse       = web.Response
)
