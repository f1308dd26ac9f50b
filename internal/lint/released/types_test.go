package main

import (
	"weir/internal/format/dash"
	"weir/internal/media"
	"weir/internal/media/tap"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/limit"
	"weir/internal/transport/spool"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// Types of internal packages that exported names mention, as the generated
// tests call them. Programs outside cannot name them, so that they may be
// renamed and replaced: write here what stands in their place.
type (
	apiDetails         = api.Details
	apiFactChanges     = api.FactChanges
	apiFacts           = api.Facts
	apiSeconds         = api.Seconds
	apiSeries          = api.Series
	apiSeriesChange    = api.SeriesChange
	apiSubtitleTrack   = api.SubtitleTrack
	blobInfo           = blob.Info
	blobStore          = blob.Store
	dashChanges        = dash.Changes
	dashMPD            = dash.MPD
	dashPeriod         = dash.Period
	directoryEncrypted = directory.Encrypted
	directorySettings  = directory.Settings
	diskFS             = disk.FS
	limitClients       = limit.Clients
	lineupLineup       = lineup.Lineup
	mediaKeys          = media.Keys
	mediaPolicy        = media.Policy
	mediaScheme        = media.Scheme
	mediaSegment       = media.Segment
	mediaSelection     = media.Selection
	mediaSource        = media.Source
	progressiveGroup   = progressive.Group
	recordsOwned       = records.Owned
	recordsStore       = records.Store
	spoolSlab          = spool.Slab
	subscriberID       = subscriber.ID
	tapTap             = tap.Tap
	tunnelRouter       = tunnel.Router
	viewerapiService   = viewerapi.Service
	webBody            = web.Body
	webField           = web.Field
	webFreshness       = web.Freshness
	webHandler         = web.Handler
	webHeader          = web.Header
	webHeld            = web.Held
	webPendingRequest  = web.PendingRequest
	webPublicURL       = web.PublicURL
	webRange           = web.Range
	webRequest         = web.Request
	webResponse        = web.Response
	webState           = web.State
	wireMeter          = wire.Meter
)
