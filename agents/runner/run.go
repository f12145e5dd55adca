package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/agents/subprocess"
)

// finder is a class whose agents can be looked for before they run. Find returns which agent it really is (class service stands
// for another one) and its program; no path = the agent is no program.
type finder interface {
	Find(ctx context.Context, ref agents.Ref) (agents.Ref, subprocess.Program, error)
}

// run carries out a request and writes its audit record.
func (r *Runner) run(ctx context.Context, req agents.Request) agents.Result {
	if err := req.Validate(); err != nil {
		return r.refuse(req, agents.Refused(req, agents.StatusInvalid, agents.RCInvalidParameter, err.Error()))
	}
	if req.Agent.Class == agents.ClassFence {
		return r.runFence(ctx, req)
	}
	d := r.cfg.Started.get(req.Resource)
	if d.known() && agents.AsStarted(req.Operation) {
		res, otherwise := r.runStarted(ctx, req, d)
		if !otherwise || !req.Probe() || !res.Ended(&req) {
			return res
		}
		// What was started once is gone. What the configuration says now may still be there, started by hand.
		d = nil
	}
	return r.runAsked(ctx, req, d)
}

// refuse records that a request was not carried out.
func (r *Runner) refuse(req agents.Request, res agents.Result) agents.Result {
	r.record(req, res, agents.Execution{}, nil)
	return res
}

// runStarted runs an operation of a resource with what it was started with, and tells whether the request said otherwise.
func (r *Runner) runStarted(ctx context.Context, req agents.Request, d *started) (res agents.Result, otherwise bool) {
	req, otherwise = d.Start.Apply(req)
	req.Agent, req.Kept, req.Profile = d.Agent, r.cfg.Started.kept(d), d.Profile
	class := r.cfg.Classes[d.Agent.Class]
	if class == nil {
		return r.refuse(req, agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, fmt.Sprintf("agents of class %s cannot be run here", d.Agent.Class))), otherwise
	}
	plain, secrets, err := r.cfg.Secrets.resolve(ctx, req.Params, req.Sealed, d.Secrets)
	if err != nil && req.Operation == agents.OpStop {
		plain, secrets = r.cfg.Secrets.possible(ctx, req.Params, req.Sealed, d.Secrets)
	} else if err != nil {
		// The record has the value of each secret that the start was given, so this is one of the operation alone.
		return r.refuse(req, agents.Refused(req, agents.StatusNoSecrets, agents.RCGeneric, err.Error())), otherwise
	}
	res = r.carryOut(ctx, class, req, plain, secrets)
	if otherwise || d.Start.Definition.RestartDigest != "" {
		res.Ran = &d.Start.Definition
	}
	if res.Ended(&req) {
		r.forget(req.Resource)
	}
	return res, otherwise
}

// carryOut has a class run a request whose secrets are resolved.
func (r *Runner) carryOut(ctx context.Context, class agents.Agent, req agents.Request, plain map[string]string, secrets map[string]agents.Secret) agents.Result {
	refs := maps.Clone(req.Params)
	maps.DeleteFunc(refs, func(name, _ string) bool { _, secret := secrets[name]; return !secret })
	req.Params = plain
	res, exe := class.Run(ctx, req, secrets)
	res.ID = req.ID
	r.record(req, res, exe, refs)
	return res
}

// runAsked runs an operation with the agent and the parameters of its request. d is the record of the resource: nil where it was
// not started in this boot, one that says nothing more where that is not known.
func (r *Runner) runAsked(ctx context.Context, req agents.Request, d *started) agents.Result {
	class := r.cfg.Classes[req.Agent.Class]
	if class == nil {
		return r.unable(req, d, agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, fmt.Sprintf("agents of class %s cannot be run here", req.Agent.Class)))
	}
	now := started{Start: agents.NewStart(req), Agent: req.Agent, Host: r.cfg.Host}
	var program subprocess.Program
	if f, ok := class.(finder); ok {
		var err error
		if now.Agent, program, err = f.Find(ctx, req.Agent); err != nil {
			if errors.Is(err, subprocess.ErrRefused) {
				return r.withheld(req, d, subprocess.FindResult(req, err))
			}
			return r.unable(req, d, subprocess.FindResult(req, err))
		}
	}
	if now.Profile = r.cfg.Profile(now.Agent, req.Resource); d.known() && d.Agent == now.Agent {
		now.Profile = d.Profile
	}
	req.Profile = now.Profile
	plain, secrets, err := r.cfg.Secrets.Resolve(ctx, req.Params, req.Sealed)
	if err != nil && d != nil && req.Operation == agents.OpStop {
		plain, secrets = r.cfg.Secrets.possible(ctx, req.Params, req.Sealed, d.Secrets)
	} else if err != nil {
		return r.withheld(req, d, agents.Refused(req, agents.StatusNoSecrets, agents.RCGeneric, err.Error()))
	}
	for name, secret := range secrets {
		if now.Secrets == nil {
			now.Secrets = map[string]string{}
		}
		now.Secrets[name] = secret.Reveal()
	}
	if req.Operation == agents.OpStart || req.Operation == agents.OpMigrateFrom {
		if err := r.mayStart(&req, now.Agent, program); err != nil {
			return r.unable(req, d, agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, err.Error()))
		}
		if err := r.cfg.Started.put(req.Resource, now, program); err != nil {
			return r.refuse(req, agents.Refused(req, agents.StatusError, agents.RCGeneric, "not started, since it could not be written down how to stop it again: "+err.Error()))
		}
	}
	reloads := r.reloads(ctx, class, req)
	if req.Operation == agents.OpReloadAgent && reloads().operation != "" {
		req.Operation = reloads().operation
	}
	res := r.carryOut(ctx, class, req, plain, secrets)
	ok := res.Status == agents.StatusDone && res.RC == agents.RCOK
	switch {
	case ok && slices.Contains([]agents.Operation{agents.OpStart, agents.OpMigrateFrom, agents.OpReload, agents.OpReloadAgent}, req.Operation), req.Operation == agents.OpMonitor && res.Active():
		// It is active with these parameters, or goes on with them. Or it was active before anybody asked for it, and this is how it
		// was found.
		if rl := reloads(); rl.operation != "" {
			def := &now.Start.Definition
			def.ForceRestart, def.RestartDigest = rl.restart(req.Params)
			res.Ran = def
		}
		if err := r.cfg.Started.put(req.Resource, now, program); err != nil {
			r.log.Error("no record of how a resource runs", "resource", req.Resource, "error", err)
		}
	case res.Ended(&req):
		r.forget(req.Resource)
		// Said with the probe already, so that the service is not stopped elsewhere to come here.
		if err := r.mayStart(&req, now.Agent, program); err != nil && req.Probe() {
			return r.unable(req, nil, agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, err.Error()))
		}
	case req.Operation == agents.OpStop && r.cfg.Started != nil && d == nil:
		res.Reason = agents.CleanLine(agents.NeverStarted+cmp.Or(res.Reason, "the agent can neither tell whether it runs nor stop it"), agents.MaxReason)
	}
	return res
}

// mayStart says why a resource may not be started on this node; nil = it may.
func (r *Runner) mayStart(req *agents.Request, agent agents.Ref, program subprocess.Program) error {
	return cmp.Or(r.cfg.MayStart(agent, program), req.CheckProfile(r.cfg.Profile(agent, req.Resource)))
}

// forget drops the record of a resource that is not active any more.
func (r *Runner) forget(resource string) {
	if err := r.cfg.Started.drop(resource); err != nil {
		r.log.Error("the record of a resource that has stopped stays", "resource", resource, "error", err)
	}
}

// unable answers a request for which the agent cannot be asked, for the reason in res. What was never started needs no agent to be
// stopped or to be known as not running. Of what may be active nothing is said.
func (r *Runner) unable(req agents.Request, d *started, res agents.Result) agents.Result {
	res.Unable = true
	never := r.cfg.Started != nil && d == nil
	why := func(text string) string { return agents.CleanLine(text+res.Reason, agents.MaxReason) }
	switch {
	case never && req.Probe():
		// The status says that it cannot run here, and that it does not.
		res.Status, res.RC, res.Reason = agents.StatusNotInstalled, agents.RCNotInstalled, why("cannot run here: ")
	case never && (req.Operation == agents.OpStop || req.Operation == agents.OpNotify):
		res.Status, res.RC, res.Reason = agents.StatusDone, agents.RCOK, why("was not started here: ")
	case never && (req.Operation == agents.OpMonitor || req.Operation == agents.OpDemote):
		res.Status, res.RC, res.Reason = agents.StatusDone, agents.RCNotRunning, why("was not started here: ")
	case r.cfg.Started != nil && req.Probe():
		res.Status, res.RC, res.Reason = agents.StatusNoSecrets, agents.RCGeneric, why("not known whether it runs: ")
	}
	return r.refuse(req, res)
}

// withheld is unable for an agent that is installed, and that this runner does not ask: it is not trusted, or a secret is missing.
// Somebody else may have started the service, so a probe says nothing unless the resource was seen inactive since the boot.
func (r *Runner) withheld(req agents.Request, d *started, res agents.Result) agents.Result {
	if d == nil && req.Probe() && !r.cfg.Started.seenInactive(req.Resource) {
		d = &started{}
	}
	return r.unable(req, d, res)
}

// checkRunnable reports why a request cannot be carried out on this machine; nil = it can.
func (r *Runner) checkRunnable(ctx context.Context, req agents.Request) error {
	if err := req.Validate(); err != nil {
		return err
	}
	class := r.cfg.Classes[req.Agent.Class]
	if class == nil {
		return fmt.Errorf("agents of class %s cannot be run here", req.Agent.Class)
	}
	if f, ok := class.(finder); ok {
		agent, program, err := f.Find(ctx, req.Agent)
		if err == nil {
			err = r.mayStart(&req, agent, program)
		}
		if err != nil {
			return err
		}
	}
	if c, ok := class.(interface{ Installed(agents.Ref) error }); ok {
		if err := c.Installed(req.Agent); err != nil {
			return err
		}
	}
	_, _, err := r.cfg.Secrets.Resolve(ctx, req.Params, req.Sealed)
	return err
}

// reseal seals a stored secret to the key of another runner, and records that.
func (r *Runner) reseal(name string, data, key []byte) ([]byte, error) {
	value, err := r.cfg.Secrets.stored(name, map[string][]byte{name: data})
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(key)
	if _, err := r.cfg.Audit.Append("runner-secret-shared", map[string]any{"secret": name, "key_sha256": hex.EncodeToString(sum[:])}, true); err != nil {
		return nil, fmt.Errorf("no audit record of it: %w", err)
	}
	return sealed.Seal(key, name, []byte(value))
}

// runFence runs an operation of a fence device.
func (r *Runner) runFence(ctx context.Context, req agents.Request) agents.Result {
	class := r.cfg.Classes[req.Agent.Class]
	if class == nil {
		return r.refuse(req, agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, fmt.Sprintf("agents of class %s cannot be run here", req.Agent.Class)))
	}
	plain, secrets, err := r.cfg.Secrets.Resolve(ctx, req.Params, req.Sealed)
	if err != nil {
		return r.refuse(req, agents.Refused(req, agents.StatusNoSecrets, agents.RCGeneric, err.Error()))
	}
	if slices.Contains([]agents.Operation{agents.OpOn, agents.OpOff, agents.OpReboot}, req.Operation) {
		data := map[string]any{"resource": req.Resource, "agent": req.Agent.String(), "operation": string(req.Operation), "run": req.ID, "target": agents.CleanLine(plain[paramTarget], agents.MaxReason)}
		if _, err := r.cfg.Audit.Append("fence-start", withDecision(data, req.ID), true); err != nil {
			r.log.Error("no audit record of a fencing before it starts", "resource", req.Resource, "operation", req.Operation, "error", err)
		}
	}
	r.fencings.put(&req, nil)
	req.Profile = r.cfg.Profile(req.Agent, req.Resource)
	return r.carryOut(ctx, class, req, plain, secrets)
}
