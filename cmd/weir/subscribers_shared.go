package main

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
)

type subscriberSharedCmd struct {
	Words []string `arg:"" optional:"" help:"Only those that have all these words in their name or external ID."`
	Limit int      `default:"20" help:"How many to list, up to 500."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (subscriberSharedCmd) Help() string {
	return `It goes by the playbacks and refusals of the last two weeks, and changes nothing. A score is no proof:
weir subscribers show prints the playbacks that it rests on.`
}

// Run implements the command.
func (c *subscriberSharedCmd) Run(ctx context.Context, e env) error {
	query := url.Values{"q": {strings.Join(c.Words, " ")}, "limit": {strconv.Itoa(c.Limit)}}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.SharedAccounts, error) { return client.SharedAccounts(ctx, query) },
		func(list api.SharedAccounts) error { return printSharedAccounts(e, &list) })
}

func printSharedAccounts(e env, list *api.SharedAccounts) error {
	printWarnings(e, list.Warnings)
	var text strings.Builder
	if list.Total == 0 {
		text.WriteString("No account looks shared.\n")
	}
	for i, a := range list.Accounts {
		if i > 0 {
			text.WriteString("\n")
		}
		verdict := "weak evidence"
		if a.Likely {
			verdict = "likely shared"
		}
		fmt.Fprintf(&text, "%s: %s, score %d (%s, streams: %s)\n", printable(a.Name), verdict, a.Score, a.State, streamsOf(api.Subscriber{Streams: a.Streams}))
		for _, sentence := range a.Evidence {
			fmt.Fprintf(&text, "  %s\n", printable(sentence))
		}
	}
	_, err := fmt.Fprint(e.out, text.String())
	if len(list.Accounts) < list.Total {
		fmt.Fprintf(e.err, "These are %d of %d. For more, raise --limit.\n", len(list.Accounts), list.Total)
	}
	return err
}
