package web

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	front "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/store/command"
)

// The browser tests look at the page with a real Chromium and three real daemons. ".ci/web" starts these and says where they are in
// QUORATE_WEB_TEST; with QUORATE_SHOTS=DIR they leave screenshots.

// cluster is the folder of the three daemons.
func cluster(t *testing.T) string {
	t.Helper()
	base := os.Getenv("QUORATE_WEB_TEST")
	if base == "" {
		t.Skip("needs three daemons: run .ci/web")
	}
	return base
}

func socket(base, node string) string { return filepath.Join(base, node, "run", "api.sock") }

// serve starts the page server with the rights of this process, and returns the link that it prints.
func serve(t *testing.T, socket string) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	served := make(chan error, 1)
	go func() {
		served <- Run(ctx, Config{Daemon: Daemon{Client: client.New(socket)}, Listen: "127.0.0.1:0", Metrics: true, Out: w})
		w.Close()
	}()
	t.Cleanup(func() { cancel(); <-served })
	return printed(t, r)
}

// printed reads the link from what "crm web" prints.
func printed(t *testing.T, r io.Reader) string {
	t.Helper()
	said := make([]byte, 4096)
	n, err := r.Read(said)
	if err != nil {
		t.Fatal(err)
	}
	go io.Copy(io.Discard, r)
	return regexp.MustCompile(`http://\S+`).FindString(string(said[:n]))
}

// browse opens a link in a new browser and waits until a service is there.
func browse(t *testing.T, link string) context.Context {
	t.Helper()
	chrome, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("no chromium here")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chrome), chromedp.Flag("disable-quic", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	alloc, end := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(end)
	tab, end := chromedp.NewContext(alloc, chromedp.WithErrorf(func(string, ...any) {})) // it tells of each event that it does not know
	t.Cleanup(end)
	if err := chromedp.Run(tab); err != nil { // the browser ends with the context of the first call
		t.Fatal(err)
	}
	do(t, tab, chromedp.Navigate(link), chromedp.WaitVisible(`.svc`, chromedp.ByQuery))
	return tab
}

func do(t *testing.T, ctx context.Context, actions ...chromedp.Action) {
	t.Helper()
	late, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := chromedp.Run(late, actions...); err != nil {
		t.Fatal(err)
	}
}

// value evaluates an expression on the page.
func value[T any](t *testing.T, ctx context.Context, expression string, options ...chromedp.EvaluateOption) (v T) {
	t.Helper()
	do(t, ctx, chromedp.Evaluate(expression, &v, options...))
	return v
}

func awaitPromise(p *runtime.EvaluateParams) *runtime.EvaluateParams { return p.WithAwaitPromise(true) }

func shot(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	dir := os.Getenv("QUORATE_SHOTS")
	if dir == "" {
		return
	}
	var png []byte
	// What lies behind another page may not be drawn at all.
	if err := chromedp.Run(ctx, front.BringToFront(), chromedp.CaptureScreenshot(&png)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644); err != nil {
		t.Fatal(err)
	}
}

func size(width, height int64, dark bool) chromedp.Action {
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	return chromedp.Tasks{chromedp.EmulateViewport(width, height),
		emulation.SetEmulatedMedia().WithFeatures([]*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}})}
}

// waitText waits until an element says something.
func waitText(t *testing.T, ctx context.Context, selector, want string) string {
	t.Helper()
	var got string
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		err := chromedp.Run(ctx, chromedp.Text(selector, &got, chromedp.ByQuery))
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		if err == nil && strings.Contains(got, want) { // an element may be replaced while it is read
			return got
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Fatalf("%s says %q, want %q in it", selector, got, want)
	return ""
}

func click(label string) chromedp.Action {
	return press(`//button[contains(., "` + label + `")]`)
}

// press waits for a button to be there and presses it in one step: a notice that comes or goes would put another one under the mouse.
func press(xpath string) chromedp.Action {
	return chromedp.Poll(`(b => b && b.offsetParent && !b.disabled && (b.click(), true))(document.evaluate('`+xpath+`', document).iterateNext())`, nil,
		chromedp.WithPollingInterval(50*time.Millisecond))
}

// choose picks an option of a select, as a hand does.
func choose(selector, option string) chromedp.Action {
	return chromedp.Evaluate(`(() => { const s = document.querySelector('`+selector+`'); s.value = '`+option+`'; s.onchange(); })()`, nil)
}

func TestBrowser_Look(t *testing.T) {
	base := cluster(t)
	ctx := browse(t, serve(t, socket(base, "alpha")))
	waitText(t, ctx, "#sum", "3 of 3 nodes online")
	do(t, ctx, chromedp.Evaluate(`document.getElementById('map').open = true`, nil), chromedp.WaitVisible("#links svg", chromedp.ByQuery))
	for _, s := range []struct {
		name string
		w, h int64
		dark bool
	}{{"now-390-dark", 390, 844, true}, {"now-390", 390, 844, false}, {"now-1280", 1280, 900, false}, {"now-1280-dark", 1280, 900, true}, {"now-2560", 2560, 1300, false}, {"now-2560-dark", 2560, 1300, true}} {
		do(t, ctx, size(s.w, s.h, s.dark))
		shot(t, ctx, s.name)
		if value[bool](t, ctx, "document.documentElement.scrollWidth > innerWidth") {
			t.Errorf("%s: the page is wider than the window", s.name)
		}
	}
	do(t, ctx, size(1280, 900, false))

	// What an agent wrote stays text.
	if got := waitText(t, ctx, "#troubles", "start of broken failed"); !strings.Contains(got, "<img src=x onerror=alert(1)>") || value[int](t, ctx, "document.images.length") != 0 {
		t.Errorf("the name of a program became markup: %s", got)
	}

	// What is done to a service is not done to one whose card was open before.
	if other := value[string](t, ctx, `(() => { const all = flat(view.status.resources), at = n => String(all.find(r => r.id === n)?.nodes);
		const other = ['web4', 'web5', 'web6', 'web7', 'web8', 'web1', 'web2'].find(n => at(n) === at('web3')); card('resource', other); $('card').close(); return other; })()`); other == "" {
		t.Error("web3 is alone on its node")
	}

	// By keyboard: find a service, open it, see why it is there and what would be if.
	do(t, ctx, chromedp.KeyEvent("/"), chromedp.KeyEvent("web3"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r"), chromedp.WaitVisible("#card", chromedp.ByQuery))
	if got := waitText(t, ctx, "#cardname", ""); got != "web3" {
		t.Errorf("the keys lead to %q", got)
	}
	waitText(t, ctx, "#why", "web3 is wanted on")
	waitText(t, ctx, "#happened", "start on")
	shot(t, ctx, "why")
	on := value[string](t, ctx, "view.status.resources.find(r => r.id === 'web3').nodes[0]")
	do(t, ctx, choose("#if", "node "+on+" lost"))
	waitText(t, ctx, "#why", "by fencing the node")
	do(t, ctx, choose("#if", ""))

	// An action with its plan.
	// The page may renew the buttons between the search for one and a click at its place.
	do(t, ctx, chromedp.Evaluate(`[...document.querySelectorAll('#cardacts button')].find(b => b.textContent === 'Stop').click()`, nil), chromedp.WaitVisible("#ask", chromedp.ByQuery))
	waitText(t, ctx, "#askdoes", "Stop web3")
	waitText(t, ctx, "#askstops", "web3")
	shot(t, ctx, "plan")
	do(t, ctx, chromedp.Click("#yes", chromedp.ByQuery), chromedp.WaitNotVisible("#yes", chromedp.ByQuery), chromedp.Click("#no", chromedp.ByQuery), press(`//*[@id="close"]`))
	do(t, ctx, chromedp.Evaluate(`$('find').value = ''; $('find').oninput()`, nil))
	waitText(t, ctx, ".node.none", "web3")

	// The past, and the definition with its plan.
	do(t, ctx, click("Then"))
	waitText(t, ctx, "#line", "Stop")
	waitText(t, ctx, "#line", "start of broken on")
	shot(t, ctx, "then")
	do(t, ctx, press(`//ol[@id="line"]//button`), chromedp.WaitVisible("#past", chromedp.ByQuery))
	waitText(t, ctx, "#sum", "Now: ") // what is below is the past
	shot(t, ctx, "past")
	do(t, ctx, click("Back to the present"), click("Definition"))
	for deadline := time.Now().Add(10 * time.Second); !value[bool](t, ctx, "definition.value.includes('[primitives.web3')"); {
		if time.Now().After(deadline) {
			t.Fatal("the definition does not come")
		}
		time.Sleep(50 * time.Millisecond)
	}
	do(t, ctx, chromedp.Evaluate(`definition.value = definition.value.replace('"Stopped"', '"Started"'); definition.oninput()`, nil), click("Show the plan"))
	waitText(t, ctx, "#editplan", "web3")
	shot(t, ctx, "definition")
	do(t, ctx, click("Apply it"), click("Now"))
	waitText(t, ctx, "#sum", "10 of 11 services running")
}

// Who may only look is refused, with the reason, and nothing happens.
func TestBrowser_Reader(t *testing.T) {
	base := cluster(t)
	if os.Geteuid() != 0 {
		t.Skip("needs root, to be another user")
	}
	program := filepath.Join(base, "quorate-web") // where every user may run it
	data, err := os.ReadFile("../../../bin/quorate-web")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(program, data, 0o755); err != nil {
		t.Fatal(err)
	}
	reader := exec.CommandContext(t.Context(), program, "web", "--socket", socket(base, "beta"), "--listen", "127.0.0.1:0")
	reader.Dir, reader.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 1, Gid: 1}} // the user daemon of every system
	out, err := reader.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { reader.Process.Kill(); reader.Wait() }()
	ctx := browse(t, printed(t, out))
	waitText(t, ctx, "#sum", "3 of 3 nodes online")
	do(t, ctx, click("web5"), chromedp.WaitVisible("#card", chromedp.ByQuery), press(`//div[@id="cardacts"]/button[text()="Stop"]`))
	waitText(t, ctx, "#askdoes", "Stop web5")
	waitText(t, ctx, "#askdenied", "You may not stop a resource: daemon (uid:1) has only the role reader. Ask somebody who may: root.")
	waitText(t, ctx, "#cardlooks", "change nothing")
	if value[bool](t, ctx, "$('yes').offsetParent !== null") {
		t.Error("the reader is offered to do it")
	}
	shot(t, ctx, "refused")
	// The daemon says the same to who asks it nevertheless.
	if got := value[string](t, ctx, "ask('/api/do', {do: 'stop', on: 'web5'}).then(() => 'done', e => e.message)", awaitPromise); !strings.Contains(got, "(uid:1) may not") {
		t.Errorf("without the page: %s", got)
	}
	if strings.Contains(value[string](t, ctx, "document.querySelector('.node.none').textContent"), "web5") {
		t.Error("the refused action was carried out")
	}
}

// TestBrowser_Failover kills a node while two people look. What it means is on both pages without a reload, and the page outlives a restart
// of the daemon that it asks.
func TestBrowser_Failover(t *testing.T) {
	base := cluster(t)
	link := serve(t, socket(base, "alpha"))
	ctx := browse(t, link)
	second, end := chromedp.NewContext(ctx)
	defer end()
	if err := chromedp.Run(second); err != nil {
		t.Fatal(err)
	}
	do(t, second, chromedp.Navigate(value[string](t, ctx, "location.origin")), chromedp.WaitVisible(`.svc`, chromedp.ByQuery))
	do(t, ctx, size(1280, 900, false), chromedp.Evaluate(`document.getElementById('map').open = true`, nil))
	moved := value[string](t, ctx, "view.status.resources.find(r => r.nodes && r.nodes[0] === 'gamma' && r.id.startsWith('web')).id")
	do(t, second, press(`//button[@data-key="`+moved+`@gamma"]`), chromedp.WaitVisible("#card", chromedp.ByQuery))
	waitText(t, second, "#cardstate", "on gamma")
	kill(t, base, "gamma")
	waitText(t, ctx, "#troubles", "gamma does not answer")
	shot(t, ctx, "failover")
	waitText(t, second, "#sum", "2 of 3 nodes online, 10 of 11 services running") // broken cannot start
	for _, want := range []string{"gamma is down since", "it was fenced at", "What ran there runs now: ", moved} {
		waitText(t, ctx, "#troubles", want)
	}
	// The open dialog has followed.
	where := value[string](t, ctx, "view.status.resources.find(r => r.id === '"+moved+"').nodes[0]")
	waitText(t, second, "#cardstate", "Started on "+where)
	waitText(t, second, "#happened", "start on")
	waitText(t, ctx, "#links", "gamma is heard by nobody")
	shot(t, ctx, "recovered")
	do(t, ctx, front.BringToFront(), click("Then")) // what lies behind another page is drawn once in a while
	waitText(t, ctx, "#line", "reboot of gamma by")
	do(t, ctx, press(`//ol[@id="line"]/li[contains(., "gamma")]/button`), chromedp.WaitVisible("#past svg", chromedp.ByQuery))
	shot(t, ctx, "failover-past")
	do(t, ctx, click("Back to the present"))

	// What the board and the rules ask for is there after a failover.
	backedUp(t)
	r, err := http.Get(value[string](t, ctx, "location.origin") + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	scrape, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("metrics: %s, %v", r.Status, err)
	}
	checkExamples(t, scrape)

	start(t, base, "gamma")
	waitText(t, ctx, "#sum", "3 of 3 nodes online")
	kill(t, base, "alpha")
	waitText(t, ctx, "#old", "What you see may be old")
	shot(t, ctx, "restart")
	// A daemon that starts while its node is being fenced is ended again.
	for beta, after := client.New(socket(base, "beta")), uint64(0); ; {
		st, err := beta.Wait(ctx, after, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(st.Fencing, func(f command.FencingRecord) bool { return f.Target == "alpha" && f.OK }) {
			break
		}
		after = st.Index
	}
	start(t, base, "alpha")
	do(t, ctx, chromedp.WaitNotVisible("#old", chromedp.ByQuery))
	waitText(t, ctx, "#sum", "3 of 3 nodes online")
	waitText(t, second, "#sum", "10 of 11 services running")
}

func kill(t *testing.T, base, node string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(base, node+".pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// start starts the daemon of a node again, as the machine would after it was fenced. It ends with the cluster.
func start(t *testing.T, base, node string) {
	t.Helper()
	log, err := os.OpenFile(filepath.Join(base, node+".log"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	daemon := exec.Command("../../../bin/quorated", "--root", filepath.Join(base, node))
	daemon.Stderr = log
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(base, node+".pid"), []byte(strconv.Itoa(daemon.Process.Pid)), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { daemon.Process.Kill(); daemon.Wait() })
}
