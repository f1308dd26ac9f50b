package main

import (
	"cmp"
	"context"
	"errors"

	"weir/internal/protocol/api"
)

type alertsCmd struct {
	Test alertsTestCmd `cmd:"" help:"Send a test message to each target of alerts.to, and request alerts.heartbeat."`
}

type alertsTestCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (alertsTestCmd) Help() string {
	return `The service sends one message when a problem begins, and one when it ends. The setting alerts.to says where.
The exit code is 1 if a target does not take the test.

Examples:
  weir settings set alerts.to=https://ntfy.sh/YOUR-SECRET-TOPIC
  weir alerts test`
}

// Run implements the command.
func (c *alertsTestCmd) Run(ctx context.Context, e env) error {
	var passed bool
	err := askOrigin(&c.operatorFlags, e, func(client *api.Client) (api.AlertTest, error) {
		result, err := client.TestAlerts(ctx)
		if reasonOf(err) == "no_such_path" {
			err = errors.New("this node sends no alerts: name an origin with --admin")
		}
		passed = result.Passed
		return result, err
	}, printAlertTest)
	if err == nil && !passed {
		return errFound
	}
	return err
}

func printAlertTest(e env, result api.AlertTest) error {
	t := newTable("TARGET", "FORMAT", "RESULT")
	for _, r := range result.Targets {
		t.line(printable(r.Target), printable(r.Format), printable(cmp.Or(r.Error, "sent")))
	}
	return t.print(e.out)
}
