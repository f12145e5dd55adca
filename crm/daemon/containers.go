package daemon

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/bundle"
	"github.com/quorate/quorate/agents/ocf"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/daemon/remotewire"
)

// This file connects the daemon to package bundle, on a member and in the container of a bundle with a primitive.

func inContainer() bool { return bundle.Inside() }

// withBundles completes the OCF class. user is that of the node process.
func withBundles(class bundle.Class, p Paths, cfg *Config, user *subprocess.Credential) bundle.Class {
	if inContainer() {
		return &bundle.Image{Class: class, OCFRoot: ocf.DefaultRoot}
	}
	host := &bundle.Host{Class: class, RunDir: p.Run, VarDir: p.Var, Group: os.Getegid(), Programs: cfg.programs}
	if user != nil {
		host.Group = int(user.GID)
	}
	return host
}

// programs returns the files of this program and of crm. After the upgrade of a package both are newer than this process.
func (c *Config) programs() (daemon, crm string, err error) {
	if crm, err = filepath.EvalSymlinks(filepath.Join(c.ToolDir, "crm_attribute")); err != nil {
		return "", "", err
	}
	if info, err := buildinfo.ReadFile(crm); err != nil || info.Path != crmPackage {
		return "", "", fmt.Errorf("%s is not Quorate's crm: set tool-dir", crm)
	}
	daemon, err = os.Executable()
	return daemon, crm, err
}

func (p Paths) dialContainer(ctx context.Context, node string) (*remotewire.Conn, error) {
	c, err := bundle.Dial(ctx, p.Run, node)
	if err != nil {
		return nil, err
	}
	return remotewire.Plain(c), nil
}

// containerEnvironment gives agents the variables of the image and of the bundle's options, as they have them under Pacemaker.
func containerEnvironment(environ []string, configured map[string]string) map[string]string {
	variables := map[string]string{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if validateEnvironment(map[string]string{name: value}) == nil {
			variables[name] = value
		}
	}
	maps.Copy(variables, configured)
	return variables
}

// stopInContainer stops the service of a container that ends without the cluster, as on a host without quorum. It would be killed
// with the container. The engine bounds the time that this takes.
func stopInContainer(ctx context.Context, run *runner.Runner, log hclog.Logger) {
	if err := run.StopAll(ctx, fencedStop); err != nil {
		log.Error("the container ends while its service runs", "error", err)
	}
}
