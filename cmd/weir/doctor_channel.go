package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"weir/cmd/weir/internal/doctor"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/headroom"
)

// headroomTimeout lets a node wait in vain for its origins, and then for the other edges.
const headroomTimeout = 30 * time.Second

// judgeService shows whether the running service can carry the viewers of a channel.
func (c *doctorCmd) judgeService(ctx context.Context, e env) error {
	if len(c.Config) > 0 || c.NoConfig {
		return usageError{errors.New("--config and --no-config are about this machine, and --channel asks the running service: run weir doctor once for each")}
	}
	query := url.Values{"channel": {c.Channel}, "viewers": {c.Viewers}, "bitrate": {c.Bitrate}, "mpegts": {c.MPEGTS}, "ramp": {c.Ramp}}
	if _, err := headroom.ParseQuestion(query); err != nil {
		return usageError{fmt.Errorf("--%v", err)} // the flags have the names of the parameters
	}
	answer, err := c.askHeadroom(ctx, query)
	if err != nil {
		return err
	}
	if c.JSON {
		err = printJSON(e, answer)
	} else {
		_, err = fmt.Fprint(e.out, doctor.Describe(&answer))
	}
	if err == nil && !answer.Carries {
		return errFound
	}
	return err
}

// askHeadroom asks the node that is named, or one on this machine. An edge comes first, since it knows its whole cluster.
func (c *doctorCmd) askHeadroom(ctx context.Context, query url.Values) (api.Headroom, error) {
	c.timeout = headroomTimeout
	var absence error
	for _, kind := range []string{config.KindEdge, config.KindOrigin, kindEncoder} {
		client, err := c.clientFor(kind)
		if err != nil {
			return api.Headroom{}, err
		}
		answer, err := client.Headroom(ctx, query)
		if !isAbsent(err) {
			return answer, err
		}
		absence = cmp.Or(absence, err)
	}
	return api.Headroom{}, absence
}
