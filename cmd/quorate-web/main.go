// Command quorate-web serves the web page and the metrics of a cluster, and forwards the audit log. "crm" starts it.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/audit/forward"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/ui/web"
)

// daemon is the one that the switches of a command without arguments name.
func daemon(c *cli.Context) (web.Daemon, error) {
	if c.Args().Present() {
		return web.Daemon{}, fmt.Errorf("unexpected argument %q", c.Args().First())
	}
	if host := c.String("host"); host != "" && !c.IsSet("socket") {
		cl, err := remote.New(host, remote.File(os.Getenv))
		return web.Daemon{Client: cl, Remote: true}, err
	}
	return web.Daemon{Client: client.New(c.String("socket"))}, nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	socket := &cli.StringFlag{Name: "socket", Usage: "API socket of the node", Value: client.Socket(os.Getenv), DefaultText: "QUORATE_SOCKET, or run/api.sock below QUORATE_ROOT"}
	host := &cli.StringFlag{Name: "host", Usage: "a node on another machine, as for \"crm --host\""}
	app := &cli.App{
		Name: "crm", HelpName: "crm", Usage: "web page and metrics of a Quorate cluster", Version: version.Version, HideHelpCommand: true,
		Commands: []*cli.Command{
			{
				Name: "web", Usage: "serve the page of the cluster, with your rights, until it is ended",
				Flags: []cli.Flag{socket, host,
					&cli.StringFlag{Name: "listen", Value: web.DefaultListen, Usage: "address and port; others than loopback need --cert and --key"},
					&cli.StringFlag{Name: "cert", Usage: "certificate in PEM"}, &cli.StringFlag{Name: "key", Usage: "its key in PEM"},
					&cli.BoolFlag{Name: "metrics", Usage: "serve /metrics, too, to whoever can connect"}},
				Action: func(c *cli.Context) error {
					d, err := daemon(c)
					if err != nil {
						return err
					}
					var in io.Reader
					if term.IsTerminal(int(os.Stdin.Fd())) {
						signal.Ignore(syscall.SIGTTIN) // to read is an error in the background, and does not stop the process
						in = os.Stdin
					}
					return web.Run(ctx, web.Config{In: in, Daemon: d, Listen: c.String("listen"), Cert: c.String("cert"), Key: c.String("key"), Metrics: c.Bool("metrics"), Out: os.Stdout})
				},
			},
			{
				Name: "metrics", Usage: "print the metrics once, as text for Prometheus; with --listen, serve them and nothing else",
				Flags: []cli.Flag{socket, host,
					&cli.StringFlag{Name: "listen", Usage: "address and port; others than loopback need --cert and --key"},
					&cli.StringFlag{Name: "cert", Usage: "certificate in PEM"}, &cli.StringFlag{Name: "key", Usage: "its key in PEM"}},
				Action: func(c *cli.Context) error {
					d, err := daemon(c)
					if err != nil {
						return err
					}
					if listen := c.String("listen"); listen != "" {
						return web.Run(ctx, web.Config{Daemon: d, Listen: listen, Cert: c.String("cert"), Key: c.String("key"), MetricsOnly: true, Out: os.Stdout})
					}
					if c.IsSet("listen") || c.IsSet("cert") || c.IsSet("key") {
						return errors.New("serving the metrics needs --listen ADDRESS:PORT")
					}
					return web.WriteMetrics(ctx, d, os.Stdout)
				},
			},
			{
				Name: "connect", Hidden: true, Usage: "for the crm of an earlier release: carry one connection between its standard streams and a node", ArgsUsage: "HOST",
				Action: func(c *cli.Context) error { return remote.Carry(ctx, c.Args().First(), os.Getenv, os.Stdin, os.Stdout) },
			},
			{
				Name: "forward", Hidden: true, Usage: "send the audit log of a node elsewhere, for \"crm audit forward\"", ArgsUsage: "TARGET...",
				Flags: []cli.Flag{&cli.StringFlag{Name: "dir"}, &cli.StringFlag{Name: "state"}, &cli.BoolFlag{Name: "once"}},
				Action: func(c *cli.Context) error {
					return forward.All(ctx, forward.Config{Dir: c.String("dir"), State: c.String("state"), Out: os.Stdout, Once: c.Bool("once"),
						Say: func(format string, args ...any) { fmt.Fprintf(os.Stderr, "WARNING: "+format+"\n", args...) }}, c.Args().Slice())
				},
			},
		},
	}
	if err := app.Run(os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "ERROR:", err)
		os.Exit(1)
	}
}
