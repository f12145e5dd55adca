package device

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// The external plugins of cluster-glue have an interface of their own (its README.external): the operation and the node are
// arguments, and the parameters are variables of the environment. They cannot say whether a node is off.

// pluginHelpers has ha_log.sh, which plugins call by that name.
const pluginHelpers = "/usr/share/cluster-glue"

// sbdPlugin is refused, because only the daemon of sbd would act on its message.
const sbdPlugin = "sbd"

// pluginOperations are what plugins call the actions. Configurations of Pacemaker have "poweroff" and "poweron", too.
var pluginOperations = map[string]string{"reboot": "reset", "reset": "reset", "off": "off", "poweroff": "off", "on": "on", "poweron": "on",
	"monitor": "status", "list": "gethosts"}

func (a *Agent) findPlugin(ref agents.Ref, name string) (subprocess.Program, error) {
	if name == sbdPlugin {
		return subprocess.Program{}, fmt.Errorf("agent %s: %w: it reports success although no sbd may watch the disk: use fence_disk", ref, subprocess.ErrRefused)
	}
	return findIn(slices.Concat(a.cfg.Directories, a.cfg.Plugins), ref, agents.PluginFolder, name)
}

func pluginEnvironment(host agents.Host, ref agents.Ref) map[string]string {
	env := agents.BaseEnvironment(host)
	env["PATH"] += ":" + pluginHelpers
	env["HA_LOGTAG"] = ref.Type
	return env
}

// pluginMetadata makes the metadata of a fence agent from the parameters that a plugin describes.
func (a *Agent) pluginMetadata(ctx context.Context, ref agents.Ref, program subprocess.Program) ([]byte, error) {
	text, err := a.metadata.Get(ctx, a.cfg.Launcher, ref, program, subprocess.Spec{
		Args: []string{"getinfo-xml"}, Env: agents.FlattenEnvironment(pluginEnvironment(a.cfg.Host.Unprivileged(), ref)), User: a.cfg.User, Grace: a.cfg.Grace,
	})
	if err != nil {
		return nil, err
	}
	if at := bytes.Index(text, []byte("<parameters")); at > 0 {
		text = text[at:] // without a declaration of XML
	}
	return fmt.Appendf(nil, `<?xml version="1.0"?>
<resource-agent name="%s" shortdesc="Plugin of cluster-glue">
%s
<actions><action name="reboot"/><action name="off"/><action name="on"/><action name="monitor"/><action name="list"/><action name="metadata"/></actions>
</resource-agent>
`, ref.Type, bytes.TrimSpace(text)), nil
}

// pluginSpec says how a plugin is called for a request.
func (a *Agent) pluginSpec(ctx context.Context, req *agents.Request, program subprocess.Program, secrets map[string]agents.Secret) (subprocess.Spec, error) {
	asked := action(req.Operation, req.Params)
	args := []string{pluginOperations[asked]}
	switch target := strings.ToLower(req.Params["nodename"]); { // cluster-glue passes it in lower case
	case args[0] == "":
		return subprocess.Spec{}, fmt.Errorf("plugins of cluster-glue have no operation %q", asked)
	case args[0] == "status" || args[0] == "gethosts":
	case target == "":
		return subprocess.Spec{}, errors.New("no node is named")
	default:
		args = append(args, target)
	}
	params := agentParameters(req.Params, secrets)
	env := pluginEnvironment(a.cfg.Host, req.Agent)
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if err := agents.ValidateName("parameter", name); err != nil {
			return subprocess.Spec{}, err
		}
		// A name such as PATH or LD_PRELOAD would steer the plugin's programs, and not the device.
		if _, taken := env[name]; taken || name == strings.ToUpper(name) && !a.pluginDeclares(ctx, req.Agent, program, name) {
			return subprocess.Spec{}, fmt.Errorf("the plugin has no parameter %s", name)
		}
		env[name] = params[name]
	}
	return subprocess.Spec{Args: args, Env: agents.FlattenEnvironment(env), User: a.cfg.User, Grace: a.cfg.Grace}, nil
}

func (a *Agent) pluginDeclares(ctx context.Context, ref agents.Ref, program subprocess.Program, name string) bool {
	text, err := a.pluginMetadata(ctx, ref, program)
	if err != nil {
		return false
	}
	meta, err := agents.ParseMetadata(text)
	if err != nil {
		return false
	}
	_, declared := meta.Parameter(name)
	return declared
}

// hostList takes the standard output of gethosts alone. A word of a warning must not count as a node that the device can
// fence, since many plugins reset their one machine whatever node they are given.
type hostList struct{ text []byte }

func (h *hostList) Write(data []byte) (int, error) {
	h.text = append(h.text, data[:min(len(data), MaxOutput+1-len(h.text))]...)
	return len(data), nil
}

// lines has one host in each line, as fence agents list them.
func (h *hostList) lines(secrets map[string]agents.Secret) string {
	hosts := strings.Fields(string(subprocess.NewRedactor(secrets).Mask(h.text, false)))
	if len(h.text) > MaxOutput && len(hosts) > 0 {
		hosts = hosts[:len(hosts)-1] // it may be cut off
	}
	return strings.Join(hosts, "\n") + "\n"
}
