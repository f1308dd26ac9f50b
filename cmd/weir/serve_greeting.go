package main

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/fdstore"
	"weir/node"
	"weir/node/config"
)

// greetWhenUp tells the person who started weir serve what to do next. systemd's journal gets no login link, since
// more users can read it than may run the service.
func greetWhenUp(ctx context.Context, to io.Writer, o node.Options[config.Serve], n *node.Node) {
	select {
	case <-n.Up():
	case <-ctx.Done():
		return
	}
	text := "weir is running. For a link to its page: sudo weir login\n"
	if role := o.Config.Role(); role != api.PartOrigin {
		text = "weir is running as an " + role + ". You run the service from the page of an origin.\n"
	} else if !fdstore.Supervised() {
		code, err := n.LoginCode()
		if err != nil {
			o.Log.Error("no login link can be made", "error", err)
			return
		}
		text = greeting(code) + "\n" + briefing(o.Config)
	}
	fmt.Fprint(to, text)
}

// greeting presents a login link, and says how to use it on another computer.
func greeting(code api.LoginCode) string {
	text := fmt.Sprintf("\nweir is running. Open its page with this link, which logs you in:\n\n    %s\n\n"+
		"The link works once, within %.0f minutes. weir login prints a new one.\n", code.URL, time.Until(code.Expires).Minutes())
	if code.RemoteURL != "" {
		return text + "On another computer, open this instead: " + code.RemoteURL + "\n"
	}
	if u, err := url.Parse(code.URL); err == nil && config.Loopback(u.Host) {
		text += fmt.Sprintf("To open it on another computer, first run this there: ssh -N -L %s:%s USER@THIS-MACHINE\n", u.Port(), u.Host)
	}
	return text
}

// briefing says who may publish and watch, and what else the operator has to know.
func briefing(cfg *config.Serve) string {
	lines := []string{"Publishers need a stream key and viewers need a link. You make both in the page."}
	if cfg.Public {
		lines[0] = "Everybody may watch. Publishers need a stream key, which you make in the page."
	}
	lines = append(lines, "Keys, channels and videos are in "+cfg.State+". weir status says whether all is well.")
	if a := &cfg.Edge.TLS.ACME; a.On() {
		lines = append(lines, "HTTPS works once the certificate authority has reached "+a.Names[0]+" on port 80 or 443.",
			"By ordering a certificate you accept the authority's terms of service, "+a.Terms()+".")
	}
	return strings.Join(append(lines, ffmpegWarnings(cfg).Texts()...), "\n") + "\n\n"
}
