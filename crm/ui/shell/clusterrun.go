package shell

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// loginsAtATime bounds the ssh processes of one command.
const loginsAtATime = 16

// onNodes runs a shell command on the named members, or on all, and prints what each wrote, in their order. This node takes part
// where here says so.
func (s *Shell) onNodes(c *call, named []string, here bool, command string, input []byte) error {
	names, own, err := s.members(c.ctx, named)
	if err != nil {
		return err
	}
	if s.opts.host != "" {
		own = "" // this machine is none of them
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == own && !here })
	outs, errs := make([][]byte, len(names)), make([]error, len(names))
	room := make(chan struct{}, loginsAtATime)
	var group sync.WaitGroup
	for i, name := range names {
		room <- struct{}{}
		group.Go(func() {
			defer func() { <-room }()
			if name == own {
				outs[i], errs[i] = outputOn(name, exec.CommandContext(c.ctx, "/bin/sh", "-c", command), input)
			} else {
				outs[i], errs[i] = remoteOutput(c.ctx, name, command, input)
			}
		})
	}
	group.Wait()
	for i, name := range names {
		if errs[i] == nil || len(outs[i]) > 0 {
			s.info("[%s]", name)
		}
		if len(outs[i]) > 0 {
			s.printf("%s\n", strings.TrimSuffix(string(outs[i]), "\n"))
		}
	}
	return listErrors(errs)
}

func (s *Shell) cmdClusterRun(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	return s.onNodes(c, c.args[1:], true, c.args[0], nil)
}

// copyScript puts standard input in the place of a file in one step, so that a connection that breaks leaves the old one. It takes the path,
// the length, the owner and the mode.
const copyScript = `set -e; f=$(readlink -m %s); mkdir -p "${f%%/*}/"; t=$(mktemp "$f.XXXXXX"); trap 'rm -f "$t"' EXIT; cat >"$t"; ` +
	`[ "$(wc -c <"$t")" = %d ]; chown %s "$t"; chmod %o "$t"; sync "$t"; mv -fT "$t" "$f"`

func (s *Shell) cmdClusterCopy(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	path, data, info, err := s.ownFile(c.args[0])
	if err != nil {
		return err
	}
	return s.onNodes(c, c.args[1:], false, fmt.Sprintf(copyScript, shellWord(path), len(data), shellWord(ownerOf(info)), info.Mode().Perm()), data)
}

func (s *Shell) cmdClusterDiff(c *call) error {
	args, has := shadowWords(c.args, "--checksum")
	if len(args) == 0 {
		return c.usage("the file is missing")
	}
	path, data, _, err := s.ownFile(args[0])
	if err != nil {
		return err
	}
	if has["--checksum"] {
		return s.onNodes(c, args[1:], true, "sha256sum "+shellWord(path), nil)
	}
	// Exit code 1 of diff says that there is a difference, which is an answer.
	return s.onNodes(c, args[1:], false, "diff -u --label here --label there - "+shellWord(path)+" || [ $? = 1 ]", data)
}

// ownFile reads a file that other nodes have, or get, under the same whole path.
func (s *Shell) ownFile(name string) (path string, data []byte, info os.FileInfo, err error) {
	if path, err = filepath.Abs(name); err != nil {
		return "", nil, nil, err
	}
	if info, err = os.Stat(path); err != nil {
		return "", nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return "", nil, nil, failf("bad-file", "%s is not a plain file", path)
	}
	data, err = s.readInput(path)
	return path, data, info, err
}

// ownerOf is USER:GROUP of a file, by name where there is one: the numbers of system users differ between machines.
func ownerOf(info os.FileInfo) string {
	st := info.Sys().(*syscall.Stat_t)
	owner, group := strconv.Itoa(int(st.Uid)), strconv.Itoa(int(st.Gid))
	if u, err := user.LookupId(owner); err == nil {
		owner = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return owner + ":" + group
}
