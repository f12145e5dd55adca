// Command quorated is the daemon of a Quorate node: the runner, and as its child the node process.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/quorate/quorate/agents/fetch"
	"github.com/quorate/quorate/agents/sandbox"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/daemon"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == sandbox.Verb {
		sandbox.Enter(os.Args[2:])
	}
	cli.ErrWriter, cli.OsExiter = daemon.Stderr, daemon.Exit
	root := &cli.StringFlag{Name: "root", EnvVars: []string{"QUORATE_ROOT"}, Usage: "use DIR/etc, DIR/var and DIR/run instead of the system's folders"}
	app := &cli.App{
		Name: "quorated", Usage: "the daemon of a Quorate cluster node", Version: version.Version,
		Description: "Started by the service manager, or by hand with --root for a demo. What the cluster runs is set with crm.",
		Flags:       []cli.Flag{root},
		Action: func(c *cli.Context) error {
			if c.Args().Present() {
				return fmt.Errorf("unexpected argument %q", c.Args().First())
			}
			return daemon.RunRunner(context.Background(), daemon.Options{Root: c.String("root")})
		},
		Commands: []*cli.Command{arbiterCommand(), {
			Name: "node", Hidden: true, Flags: []cli.Flag{root},
			Action: func(c *cli.Context) error {
				err := daemon.RunNode(context.Background(), daemon.Options{Root: c.String("root")})
				if err != nil {
					return cli.Exit("quorated: "+err.Error(), daemon.ExitCode(err))
				}
				return nil
			},
		}, {
			Name: daemon.BackstopVerb, Hidden: true, Flags: []cli.Flag{root},
			Action: func(c *cli.Context) error { return daemon.RunBackstop(daemon.Options{Root: c.String("root")}) },
		}, {
			Name: "fetch", Hidden: true,
			Action: func(c *cli.Context) error {
				if err := fetch.Serve(c.Context, os.Stdin, os.Stdout); err != nil {
					return cli.Exit(err, 1)
				}
				return nil
			},
		}},
	}
	err := app.Run(os.Args)
	if err != nil {
		_, _ = fmt.Fprintln(daemon.Stderr, "quorated:", err)
	}
	daemon.Exit(daemon.ExitCode(err))
}
