package main

import (
	"context"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/quorate/quorate/crm/lab"
	"github.com/quorate/quorate/crm/lab/twin"
)

func twinCommand() *cli.Command {
	return &cli.Command{
		Name: "twin", Usage: "play scenarios on Pacemaker and on Quorate, and compare what agents and tools see; needs root",
		ArgsUsage: "[SCENARIO...]",
		Description: "A scenario is a name, a file, a seed, or seeds FIRST-LAST. Without any, all that have names are played.\n" +
			"Example: .ci/with-pacemaker bin/quorate-lab twin failures 1-20\nNames: " + strings.Join(twin.Names(), ", "),
		Flags: []cli.Flag{
			dirFlag(),
			&cli.IntFlag{Name: "jobs", Value: 6, Usage: "scenarios that run side by side"},
			&cli.IntFlag{Name: "tries", Value: 3, Usage: "how often Pacemaker, whose runs vary, plays a scenario that differs"},
			&cli.StringFlag{Name: "results", Value: "bin/twin", Usage: "folder of the recordings; those of the same programs are used again"},
			&cli.BoolFlag{Name: "keep", Usage: "keep the machines' state and logs"},
			&cli.BoolFlag{Name: "peer-only", Usage: "only record Pacemaker's first run, for later comparisons"},
		},
		Action: runTwin,
	}
}

func runTwin(c *cli.Context) error {
	scenarios, err := twin.Select(c.Args().Slice(), os.ReadFile)
	if err != nil {
		return err
	}
	return inLab(func(ctx context.Context, bin string) error {
		return lab.RunTwin(ctx, lab.TwinConfig{
			Scenarios: scenarios, Bin: bin, Dir: c.String("dir"), Results: c.String("results"), Jobs: c.Int("jobs"),
			Tries: c.Int("tries"), Keep: c.Bool("keep"), PeerOnly: c.Bool("peer-only"), Out: os.Stdout,
		})
	})
}
