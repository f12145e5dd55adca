package compat

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
)

// localAgents are the agents of this machine.
func localAgents() installed.Agents { return installed.Here(os.Getenv("OCF_ROOT")) }

// askAgents asks the daemon, which knows where its agents are. Where the tools work on a file or no daemon runs, it asks
// this machine: agents are files, and need no cluster.
func askAgents[T any](daemon func(context.Context, *client.Client) (T, error), local func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	if file, err := workFile(); err == nil && file == "" {
		answer, err := daemon(ctx, connect())
		if !errors.Is(err, client.ErrNotRunning) && !errors.Is(err, fs.ErrPermission) {
			return answer, err
		}
	}
	return local(ctx)
}

// agentNames returns the full names of the agents of a class.
func agentNames(class string) ([]string, error) {
	return askAgents(
		func(ctx context.Context, c *client.Client) ([]string, error) { return c.Agents(ctx, class) },
		func(context.Context) ([]string, error) { return localAgents().List(class) })
}

// showMetadata prints the metadata of an agent.
func (o *output) showMetadata(name string) error {
	ref, err := agents.ParseRef(name)
	if err != nil {
		return coded(exitNoSuch, "'%s' is not a valid agent specification: %w", name, err)
	}
	data, err := askAgents(
		func(ctx context.Context, c *client.Client) ([]byte, error) { return c.Metadata(ctx, name) },
		func(ctx context.Context) ([]byte, error) { return localAgents().Metadata(ctx, ref) })
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return coded(exitNoSuch, "Metadata query for %s failed: the agent is not installed", name)
	case admin.Code(err) == api.CodeNotFound:
		return coded(exitNoSuch, "Metadata query for %s failed: %w", name, err)
	case err != nil:
		return err
	}
	o.printf("%s", data)
	if o.xml != nil {
		o.element("metadata", string(data))
	}
	return nil
}

// agents lists classes, providers or agents.
func (o *resourceOptions) agents() error {
	if o.what == "standards" {
		var found []string
		for _, class := range []string{"lsb", "ocf", "service", "stonith", "systemd"} {
			if list, err := agentNames(class); err == nil && len(list) > 0 {
				found = append(found, class)
			}
		}
		o.list("standards", "standard", found)
		return nil
	}
	class, provider, _ := strings.Cut(o.argument, ":")
	if o.what != "agents" {
		class = "ocf"
	}
	list, err := agentNames(class)
	if err != nil {
		return err
	}
	var found []string
	for _, ref := range list {
		parts := strings.Split(ref, ":")
		name := parts[len(parts)-1]
		switch {
		case o.what == "agents" && (provider == "" || len(parts) == 3 && parts[1] == provider):
			found = append(found, name)
		case o.what == "providers" && len(parts) == 3:
			found = append(found, parts[1])
		case o.what == "alternatives" && len(parts) == 3 && name == o.argument:
			found = append(found, parts[1])
		}
	}
	slices.Sort(found)
	found = slices.Compact(found)
	switch {
	case len(found) > 0:
	case o.what == "agents":
		return coded(exitError, "No agents found for %s", o.argument)
	default:
		return coded(exitNoSuch, "No OCF providers found for %s", o.argument)
	}
	o.list(o.what, strings.TrimSuffix(o.what, "s"), found)
	return nil
}

// validateHere has an agent of this machine check parameters, and returns its answer as the daemon would.
func validateHere(name, resource, level string, params map[string]string) (*api.RunReply, error) {
	ref, err := agents.ParseRef(name)
	if err != nil {
		return nil, coded(exitUsage, "'%s' is not a valid agent specification: %w", name, err)
	}
	answer, err := localAgents().Validate(context.Background(), ref, resource, level, params)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &api.RunReply{RC: int(agents.RCNotInstalled), Status: "Not installed", Reason: "No such file or directory"}, nil
	case err != nil:
		return nil, err
	}
	said := strings.TrimSpace(string(answer.Output) + string(answer.Errors))
	return &api.RunReply{Complete: true, RC: answer.Code, Reason: agents.ExitReason(answer.Errors), Output: said}, nil
}
