package shell

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"strings"
)

// sshFailed is the exit code by which ssh says that it did not get to run the command: ssh(1), "Exit status".
const sshFailed = 255

// remote runs a command on another node, without questions.
func remote(ctx context.Context, node, command string) error {
	_, err := remoteOutput(ctx, node, command, nil)
	return err
}

// remoteOutput is remote with standard input and output.
func remoteOutput(ctx context.Context, node, command string, input []byte) ([]byte, error) {
	// A node that is fenced meanwhile closes no connection: ssh gives up after three questions without an answer.
	ssh := exec.CommandContext(ctx, "ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=10", "--", node, command)
	out, err := outputOn(node, ssh, input)
	var ended *exec.ExitError
	switch {
	case errors.Is(err, exec.ErrNotFound):
		err = failf("no-ssh", "this machine has no ssh to reach other nodes with")
	case errors.As(err, &ended) && ended.ExitCode() == sshFailed:
	default:
		return out, err
	}
	if input != nil { // nobody could type that
		return nil, err
	}
	return nil, hint(err, "run \"%s\" on %s", command, node)
}

// outputOn runs a program that works on a node. Its error has the node and what the program complained of.
func outputOn(node string, cmd *exec.Cmd, input []byte) ([]byte, error) {
	var complaint bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	out, err := cmd.Output()
	if text := strings.TrimSpace(complaint.String()); err != nil && text != "" {
		return out, failf("program-failed", "node %s: %w: %s", node, err, text)
	} else if err != nil {
		return out, failf("program-failed", "node %s: %w", node, err)
	}
	return out, nil
}

// shellWord quotes a text so that a POSIX shell takes it for one word, whatever it holds.
func shellWord(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
