// Command quorate-lab runs the demo, the live lab and the side-by-side measurements. It is built, not
// installed.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/lab"
)

func main() {
	helper(os.Args[1:])
	app := &cli.App{
		Name:    "quorate-lab",
		Usage:   "demo, lab and measurements of Quorate",
		Version: version.Version,
		Commands: []*cli.Command{
			{
				Name: "demo", Usage: "three nodes on loopback and a failover to watch; needs no root",
				Flags: []cli.Flag{
					&cli.BoolFlag{Name: "keep", Usage: "leave the cluster running and say how to talk to it"},
					&cli.StringFlag{Name: "examples", Usage: "folder of the examples (default: those that are built in)"},
				},
				Action: demo,
			},
			{
				Name: "upgrade", Usage: "three nodes on loopback, exchanged one by one from released versions to this one, back and again; needs no root", ArgsUsage: "FOLDER",
				Description: "FOLDER has a folder with the binaries of each release; \"make test-upgrade\" builds them.",
				Flags:       []cli.Flag{&cli.StringFlag{Name: "examples", Usage: "folder of the examples (default: those that are built in)"}},
				Action:      upgrade,
			},
			{
				Name: "serve", Usage: "the small HTTP service of the demo", Hidden: true,
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "listen", Required: true}, &cli.StringFlag{Name: "node"},
					&cli.StringFlag{Name: "pid-file"}, &cli.BoolFlag{Name: "detach"},
				},
				Action: func(c *cli.Context) error {
					cfg := lab.ServeConfig{Listen: c.String("listen"), Node: c.String("node"), PIDFile: c.String("pid-file")}
					if c.Bool("detach") {
						return lab.ServeDetached(cfg)
					}
					return lab.Serve(cfg)
				},
			},
			{
				Name: "run", Usage: "clusters in network namespaces, with faults, checked from outside; needs root", ArgsUsage: "[CASE...]",
				Description: "Example: quorate-lab run --timing fast leader-power-off pause\nCases:" + cases(),
				Flags: append(clusterFlags(), holdFlag(),
					&cli.BoolFlag{Name: "keep", Usage: "keep state, logs and ledger of cases that went well too"},
					&cli.BoolFlag{Name: "full", Usage: "with a group, clones and constraints, as \"all\" has them"},
					&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "of what the switch loses, doubles and delays"}),
				Action: run,
			},
			{
				Name: "all", Usage: "every case with several sizes of clusters and seeds, with a report; it resumes after an interruption; needs root", ArgsUsage: "[CASE...]",
				Flags: []cli.Flag{
					&cli.IntSliceFlag{Name: "nodes", Value: cli.NewIntSlice(5), Usage: "machines of the clusters; may be given several times"},
					&cli.IntFlag{Name: "seeds", Value: 3, Usage: "how often each case runs, each time with another seed"},
					&cli.IntFlag{Name: "first-seed", Value: 1, Usage: "the seed to begin with"},
					timingFlag(), dirFlag(), holdFlag(),
					&cli.StringFlag{Name: "results", Value: "bin/lab", Usage: "folder for the results and the report of this version"},
				},
				Action: all,
			},
			{
				Name: "measure", Usage: "take the figures of docs/performance.md; needs root", ArgsUsage: "[PART...]",
				Description: "Example: quorate-lab measure --peer --document docs/performance.md\nParts: " + strings.Join(lab.Parts(), ", "),
				Flags: append(clusterFlags(),
					&cli.IntFlag{Name: "times", DefaultText: "10, and 3 in a comparison", Usage: "how often each figure is taken"},
					&cli.BoolFlag{Name: "peer", Usage: "compare with the corosync and Pacemaker installed here; with a PART, measure these alone"},
					&cli.BoolFlag{Name: "remote", Usage: "compare a remote node with one of the pacemaker-remote installed here"},
					&cli.StringFlag{Name: "release", Usage: "compare failover with the programs in this folder, such as bin/releases/COMMIT"},
					&cli.DurationFlag{Name: "soak", Value: 10 * time.Minute, Usage: "how long the part soak takes; it is taken only when named"},
					&cli.StringFlag{Name: "document", Usage: "file whose section \"peer\", \"remote\", \"release\" or of this profile is replaced"}),
				Action: measure,
			},
			twinCommand(),
		},
	}
	if err := app.Run(os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "quorate-lab:", err)
		os.Exit(1)
	}
}

// helper is what the lab's machines call: process 1, the agents and what they start. They take their arguments
// as they are and end the program.
func helper(args []string) {
	if len(args) == 0 {
		return
	}
	var err error
	switch {
	case args[0] == "init" && len(args) > 2:
		err = lab.Init(args[1], args[2:])
	case args[0] == "oracle" && len(args) == 2:
		os.Exit(lab.Oracle(args[1], os.Getenv, os.Stdout, os.Stderr))
	case args[0] == "oracle-stuck" && len(args) == 1:
		lab.Stuck()
	case args[0] == "oracle-hold" && len(args) == 4:
		err = lab.OracleHold(args[1], args[2], args[3])
	case args[0] == "peer-node" && len(args) == 3:
		err = lab.PeerNode(args[1], args[2])
	case args[0] == "peer-remote" && len(args) == 3:
		err = lab.PeerRemote(args[1], args[2])
	case args[0] == "fence-agent":
		os.Exit(lab.FenceAgent(args[1:], os.Stdin, os.Stdout, os.Stderr))
	default:
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", args[0], err)
		os.Exit(1)
	}
	os.Exit(0)
}

func cases() string {
	text := ""
	for _, c := range lab.Cases() {
		text += fmt.Sprintf("\n   %-18s %s", c[0], c[1])
	}
	return text
}

func holdFlag() cli.Flag {
	return &cli.DurationFlag{Name: "hold", Value: 15 * time.Second, Usage: "how long faults last that a cluster must ride out"}
}

func clusterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "nodes", Value: 3, Usage: "machines of a cluster, 2 to 7"},
		timingFlag(), dirFlag(),
	}
}

func timingFlag() cli.Flag {
	return &cli.StringFlag{Name: "timing", Value: "default", Usage: "timing profile of the cluster: default or fast"}
}

func dirFlag() cli.Flag {
	return &cli.StringFlag{Name: "dir", Value: "/var/tmp", Usage: "folder on a real disk for the machines' state"}
}

// inLab does a job in namespaces of the lab's own, until it ends or is interrupted. bin is the folder of the programs.
// Where the lab cannot run, it says why and ends the program.
func inLab(job func(ctx context.Context, bin string) error) error {
	if why := lab.Needs(); why != "" {
		fmt.Println("skipped:", why)
		os.Exit(0)
	}
	inside, code, err := lab.Isolated()
	if err != nil {
		return err
	}
	if !inside {
		os.Exit(code)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return job(ctx, filepath.Dir(self))
}

func run(c *cli.Context) error {
	return inLab(func(ctx context.Context, bin string) error {
		return lab.Run(ctx, lab.RunConfig{Bin: bin, Dir: c.String("dir"), Nodes: c.Int("nodes"), Profile: c.String("timing"),
			Hold: c.Duration("hold"), Seed: c.Uint64("seed"), Cases: c.Args().Slice(), Full: c.Bool("full"), Keep: c.Bool("keep"), Out: os.Stdout})
	})
}

func all(c *cli.Context) error {
	return inLab(func(ctx context.Context, bin string) error {
		return lab.RunAll(ctx, lab.AllConfig{Sizes: c.IntSlice("nodes"), Seeds: c.Int("seeds"), Skip: c.Int("first-seed") - 1, Results: c.String("results"), RunConfig: lab.RunConfig{Bin: bin,
			Dir: c.String("dir"), Profile: c.String("timing"), Hold: c.Duration("hold"), Cases: c.Args().Slice(), Out: os.Stdout}})
	})
}

func measure(c *cli.Context) error {
	return inLab(func(ctx context.Context, bin string) (err error) {
		release := c.String("release")
		if release != "" {
			if release, err = filepath.Abs(release); err != nil {
				return err
			}
		}
		return lab.Measure(ctx, lab.MeasureConfig{Release: release, Times: c.Int("times"), Peer: c.Bool("peer"), Remote: c.Bool("remote"), Soak: c.Duration("soak"), Document: c.String("document"), RunConfig: lab.RunConfig{Bin: bin,
			Dir: c.String("dir"), Nodes: c.Int("nodes"), Profile: c.String("timing"), Cases: c.Args().Slice(), Out: os.Stdout}})
	})
}

func demoConfig(c *cli.Context) (lab.DemoConfig, error) {
	self, err := os.Executable()
	if err != nil {
		return lab.DemoConfig{}, err
	}
	return lab.DemoConfig{Bin: filepath.Dir(self), Examples: c.String("examples"), Keep: c.Bool("keep"), Out: os.Stdout}, nil
}

func demo(c *cli.Context) error {
	cfg, err := demoConfig(c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return lab.Demo(ctx, cfg)
}

func upgrade(c *cli.Context) error {
	cfg, err := demoConfig(c)
	if err != nil {
		return err
	}
	releases, err := lab.Releases(c.Args().First())
	if err != nil || len(releases) == 0 {
		return fmt.Errorf("no folder below %q has the binaries of a release: %w", c.Args().First(), err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, released := range releases {
		fmt.Printf("From %s\n", filepath.Base(released))
		if err := lab.Upgrade(ctx, lab.UpgradeConfig{Released: released, DemoConfig: cfg}); err != nil {
			return err
		}
	}
	return nil
}
