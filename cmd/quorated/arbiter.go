package main

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"maps"
	"net"
	"os/signal"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/quorate/quorate/crm/daemon"
	"github.com/quorate/quorate/membership/tiebreak"
	"github.com/quorate/quorate/membership/tiebreak/arbiter"
)

func arbiterCommand() *cli.Command {
	folder := func(c *cli.Context) arbiter.Folder { return arbiter.Folder(c.String("dir")) }
	// with checks the number of arguments before it runs an action.
	with := func(arguments int, action cli.ActionFunc) cli.ActionFunc {
		return func(c *cli.Context) error {
			if c.NArg() != arguments {
				return errors.New("usage: quorated arbiter [--dir DIR] [--listen ADDRESS:PORT | admit NAME | revoke NAME | list]")
			}
			return action(c)
		}
	}
	return &cli.Command{
		Name: "arbiter", Usage: "be the tie-breaker of clusters of two nodes, on a machine outside them",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "dir", Value: "/var/lib/quorate-arbiter", Usage: "keep the key and the claims in `DIR`"},
			&cli.StringFlag{Name: "listen", Value: ":" + tiebreak.ArbiterPort, Usage: "listen on `ADDRESS:PORT`"},
		},
		Action: with(0, func(c *cli.Context) error { return serveArbiter(c, folder(c)) }),
		Subcommands: []*cli.Command{{
			Name: "admit", ArgsUsage: "NAME", Usage: "let one cluster use this arbiter, and print its token",
			Action: with(1, func(c *cli.Context) error {
				token, err := folder(c).Admit(c.Args().First())
				if err == nil {
					_, err = fmt.Fprintln(c.App.Writer, token)
				}
				return err
			}),
		}, {
			Name: "revoke", ArgsUsage: "NAME", Usage: "end the token of a cluster, and forget its claims",
			Action: with(1, func(c *cli.Context) error { return folder(c).Revoke(c.Args().First()) }),
		}, {
			Name: "list", Usage: "list the admitted clusters",
			Action: with(0, func(c *cli.Context) error { return listArbiter(c, folder(c)) }),
		}},
	}
}

func serveArbiter(c *cli.Context, folder arbiter.Folder) error {
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	logger := log.New(daemon.Stderr, "", log.LstdFlags)
	server, err := arbiter.Open(folder, logger)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.String("listen"))
	if err != nil {
		return err
	}
	logger.Printf("the arbiter listens on %s", l.Addr())
	return server.Serve(ctx, l)
}

func listArbiter(c *cli.Context, folder arbiter.Folder) error {
	records, err := folder.List()
	if err != nil {
		return err
	}
	text := "NAME\tCLUSTER\tLAST SEEN\tNEWEST CLAIM\n"
	for _, name := range slices.Sorted(maps.Keys(records)) {
		r, seen, claim := records[name], "never", "none"
		if !r.Seen.IsZero() {
			seen = r.Seen.Local().Format(time.DateTime)
		}
		if r.Claim.Holder != "" {
			claim = fmt.Sprintf("round %d: %s", r.Claim.Round, r.Claim.Holder)
		}
		text += fmt.Sprintf("%s\t%s\t%s\t%s\n", name, cmp.Or(r.Cluster, "-"), seen, claim)
	}
	table := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	_, err = fmt.Fprint(table, text)
	return errors.Join(err, table.Flush())
}
