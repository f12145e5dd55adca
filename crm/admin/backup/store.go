package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/base/bounded"
)

// Source hands a file of a backup to who reads it to its end.
type Source func(name string, read func(io.Reader) error) error

func fromFolder(name string, read func(io.Reader) error) error {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return admin.Failf("bad-backup", "%s is missing", name)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return read(f)
}

// SourceOf returns where the files of a backup come from. The program that fetches is not the one that stores: called with a name
// and no input, that one would replace the backup by nothing.
func SourceOf(ctx context.Context, fetch string) Source {
	if fetch == "" {
		return fromFolder
	}
	return func(name string, read func(io.Reader) error) error { return readProgram(ctx, read, fetch, name) }
}

// readProgram hands over what a program prints. If the program fails by itself, that is the cause of whatever read finds wrong.
func readProgram(ctx context.Context, read func(io.Reader) error, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return admin.Failf("program-failed", "run %s: %w", program, err)
	}
	wrong := read(out)
	unread, _ := out.Read(make([]byte, 1))
	out.Close()
	if err := cmd.Wait(); err != nil && (wrong == nil || unread == 0) {
		return admin.Failf("program-failed", "%s: %w: %s", strings.Join(cmd.Args, " "), err, endOf(said.Bytes()))
	}
	return wrong
}

func endOf(out []byte) string { return strings.TrimSpace(string(out[max(0, len(out)-1000):])) }

// pipeBackup gives a backup to a program, on standard input, with its name as argument.
func pipeBackup(ctx context.Context, program, name string, data io.Reader) error {
	cmd := exec.CommandContext(ctx, program, name)
	cmd.Stdin = data
	if out, err := cmd.CombinedOutput(); err != nil {
		return admin.Failf("program-failed", "%s did not take the backup: %w: %s", program, err, endOf(out))
	}
	return nil
}

// All reads a file that is not of data, and so fits into memory.
func (from Source) All(name string) (data []byte, err error) {
	err = from(name, func(r io.Reader) (err error) {
		data, err = bounded.ReadAll(r, MaxSize)
		return err
	})
	return data, err
}

// BehindProgram lists the backups that a program can fetch: without an argument it prints a name a line, and perhaps the bytes behind it.
func BehindProgram(ctx context.Context, program string) ([]File, error) {
	text, err := Source(func(_ string, read func(io.Reader) error) error { return readProgram(ctx, read, program) }).All("")
	list, names := []File{}, []string{}
	for line := range strings.Lines(string(text)) {
		words := append(strings.Fields(line), "", "")
		names = append(names, words[0])
		if b, ok := namedBackup(filepath.Clean(words[0])); ok {
			b.Bytes, _ = strconv.ParseInt(words[1], 10, 64)
			list = append(list, b)
		}
	}
	return oldestFirst(withData(list, names)), err
}
