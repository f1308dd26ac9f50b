package admin

import "weir/internal/protocol/api"

// What /-/ready shows.
type (
	Status           = api.Status
	PeerStatus       = api.PeerStatus
	OriginsStatus    = api.OriginsStatus
	AdvertisedStatus = api.AdvertisedStatus
	StoreStatus      = api.StoreStatus
)
