package web

import (
	"context"
	"fmt"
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
func serve(t testing.TB, socket string) string {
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
func printed(t testing.TB, r io.Reader) string {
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
func browse(t testing.TB, link string) context.Context {
	t.Helper()
	chrome, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("no chromium here")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chrome), chromedp.Flag("disable-quic", true),
		chromedp.WSURLReadTimeout(time.Minute))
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
	// The first page of a browser is the slowest, and the login replaces it while it is looked at.
	err = chromedp.Run(tab, chromedp.Navigate(link))
	for painted := false; !painted; time.Sleep(50 * time.Millisecond) {
		if tab.Err() != nil {
			t.Fatalf("no service is on the page: %v", err)
		}
		err = chromedp.Run(tab, chromedp.Evaluate("!!document.querySelector('.svc')", &painted))
	}
	return tab
}

func do(t testing.TB, ctx context.Context, actions ...chromedp.Action) {
	t.Helper()
	late, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := chromedp.Run(late, actions...); err != nil {
		t.Fatal(err)
	}
}

// value evaluates an expression on the page.
func value[T any](t testing.TB, ctx context.Context, expression string, options ...chromedp.EvaluateOption) (v T) {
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
		got = value[string](t, ctx, `document.querySelector(`+strconv.Quote(selector)+`)?.innerText ?? ''`)
		if strings.Contains(got, want) {
			return got
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Fatalf("%s says %q, want %q in it", selector, got, want)
	return ""
}

// click presses the button or link with a label: that of the dialog, if one is open. It finds and presses in one step,
// since a notice that comes or goes would put another one under the mouse.
func click(label string) chromedp.Action {
	return until(`(b => b && (b.click(), true))([...(document.querySelector('dialog[open]') ?? document).querySelectorAll('button:enabled, a')]
		.find(b => b.textContent.trim().startsWith(` + strconv.Quote(label) + `)))`)
}

// until waits for an expression to be true.
func until(expression string) chromedp.Action {
	return chromedp.Poll("!!("+expression+")", nil, chromedp.WithPollingInterval(50*time.Millisecond))
}

// enter sets the value of a field to that of an expression, in which e is the field.
func enter(selector, expression string) chromedp.Action {
	return until(`(e => e && (e.value = ` + expression + `, ['input', 'change'].every(name => e.dispatchEvent(new Event(name)))))
		(document.querySelector(` + strconv.Quote(selector) + `))`)
}

// visit loads the URL of a view, as from a bookmark, and waits for an element.
func visit(t *testing.T, ctx context.Context, path, selector string) {
	t.Helper()
	do(t, ctx, chromedp.Navigate(value[string](t, ctx, "location.origin")+path), chromedp.WaitReady(selector, chromedp.ByQuery))
}

// look shows the view on a phone, a laptop and a wall screen. It must fit each. With QUORATE_SHOTS it does so in both themes.
func look(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	for _, window := range [][2]int64{{390, 844}, {2560, 1300}, {1280, 900}} {
		if os.Getenv("QUORATE_SHOTS") != "" {
			do(t, ctx, size(window[0], window[1], true))
			shot(t, ctx, fmt.Sprintf("%s-%d-dark", name, window[0]))
		}
		do(t, ctx, size(window[0], window[1], false))
		shot(t, ctx, fmt.Sprintf("%s-%d", name, window[0]))
		if value[bool](t, ctx, "document.documentElement.scrollWidth > innerWidth") {
			t.Errorf("%s is wider than a window of %d px", name, window[0])
		}
	}
}

// row selects the row of a resource in the table of services.
func row(id string) string { return `tr[data-key="` + id + `"]` }

// nodeOf returns the node that runs a resource which is in no group.
func nodeOf(t *testing.T, ctx context.Context, id string) string {
	t.Helper()
	return value[string](t, ctx, `fetch('/api/view').then(r => r.json()).then(v => v.status.resources.find(r => r.id === '`+id+`').nodes[0])`, awaitPromise)
}

func TestBrowser_Status(t *testing.T) {
	ctx := browse(t, serve(t, socket(cluster(t), "alpha")))
	waitText(t, ctx, "#sum", "3 of 3 nodes online")
	for _, want := range []string{"3 of 3 votes", "3 of 3 ready", "3 of 3 up", "Latency up to", "crm backup"} {
		waitText(t, ctx, "#protection", want)
	}
	waitText(t, ctx, `.node[data-key="beta"]`, "127.0.11.2")
	waitText(t, ctx, `.node[data-key="beta"]`, "Ready: power")
	waitText(t, ctx, row("site"), "Group of 2")
	waitText(t, ctx, row("web3"), "127.0.11.9:8083")
	waitText(t, ctx, row("broken")+".is-bad", "Down")
	if waitText(t, ctx, "#devices", "power"); value[bool](t, ctx, "!!document.querySelector('"+row("power")+"')") {
		t.Error("the fence device is among the services")
	}
	look(t, ctx, "status")

	// What an agent wrote stays text.
	if got := waitText(t, ctx, "#troubles", "start of broken failed"); !strings.Contains(got, "<img src=x onerror=alert(1)>") || value[int](t, ctx, "document.images.length") != 0 {
		t.Errorf("the name of a program became markup: %s", got)
	}

	// By keyboard: find a service and open it. The browser's Back returns.
	do(t, ctx, chromedp.KeyEvent("/"), chromedp.KeyEvent("web3"), chromedp.KeyEvent("\t\t\t\t\r"), until("location.pathname === '/service/web3'"))
	waitText(t, ctx, "#why", "web3 is wanted on")
	do(t, ctx, chromedp.Evaluate("history.back()", nil), chromedp.WaitReady("#protection", chromedp.ByQuery))
}

// The reasons follow a node attribute, as they must a promotion score, although nothing else on the page changes.
func TestBrowser_WhyFollowsAttributes(t *testing.T) {
	base := cluster(t)
	crm := func(args ...string) {
		cmd := exec.Command("../../../bin/crm", args...)
		cmd.Env = append(os.Environ(), "QUORATE_ROOT="+filepath.Join(base, "alpha"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("crm %v: %v: %s", args, err, out)
		}
	}
	crm("configure", "location", "likes-sun", "web4", "rule", "77:", "weather", "eq", "sun")
	defer crm("configure", "delete", "likes-sun")
	ctx := browse(t, serve(t, socket(base, "alpha")))
	visit(t, ctx, "/service/web4", "#why")
	waitText(t, ctx, "#why", "web4 is wanted on")
	on := nodeOf(t, ctx, "web4")
	crm("node", "status-attr", on, "set", "weather", "sun")
	defer crm("node", "status-attr", on, "delete", "weather")
	waitText(t, ctx, "#why", "+77")
}

func TestBrowser_Service(t *testing.T) {
	ctx := browse(t, serve(t, socket(cluster(t), "alpha")))
	visit(t, ctx, "/service/web2", `.graph [aria-label="web2 starts after and runs with web1."]`)
	waitText(t, ctx, ".side", "127.0.11.9:8082")
	look(t, ctx, "service")

	visit(t, ctx, "/service/web3", "#why")
	if got := waitText(t, ctx, "#happened", "Start web3"); strings.Count(strings.ToLower(got), "start") != 1 {
		t.Errorf("one start is not one row: %s", got)
	}
	on := nodeOf(t, ctx, "web3")
	do(t, ctx, enter("#if", "'node "+on+" lost'"))
	waitText(t, ctx, "#why", "by fencing the node")

	// A move shows its plan first, and leaves a pin that can be removed.
	do(t, ctx, click("Move"))
	waitText(t, ctx, "#askdoes", "Move web3 from "+on)
	waitText(t, ctx, "#askstops", "web3")
	look(t, ctx, "move")
	do(t, ctx, click("Move web3 to"))
	waitText(t, ctx, ".pin", "web3 is pinned to")
	do(t, ctx, click("Remove pin"), click("Remove the pin of web3"), chromedp.WaitNotPresent(".pin", chromedp.ByQuery))

	// A service that is stopped on purpose does not look like one that is down.
	do(t, ctx, click("Stop"), click("Stop web3"), chromedp.WaitNotPresent("dialog[open]", chromedp.ByQuery), click("Status"))
	waitText(t, ctx, row("web3")+".is-off", "Stopped")
	do(t, ctx, click("web3"), click("Start"), click("Start web3"))
	waitText(t, ctx, ".heading", "Running")

	// Fencing is not done by one click.
	visit(t, ctx, "/node/gamma", ".card.dangerous")
	look(t, ctx, "node")
	do(t, ctx, click("Fence gamma"))
	waitText(t, ctx, "dialog.dangerous", "What will happen")
	look(t, ctx, "fence")
	do(t, ctx, until("document.getElementById('yes').disabled"), enter("#typed", "'gamma'"), until("!document.getElementById('yes').disabled"), click("Cancel"))

	do(t, ctx, click("History"))
	waitText(t, ctx, "#line", "Stop web3")
	waitText(t, ctx, "#line", "start of broken on")
	look(t, ctx, "history")
	do(t, ctx, click("Show decision"), chromedp.WaitVisible("#past", chromedp.ByQuery))
	look(t, ctx, "decision")
}

func TestBrowser_Configuration(t *testing.T) {
	ctx := browse(t, serve(t, socket(cluster(t), "alpha")))
	visit(t, ctx, "/configuration", ".drawing .table")

	// A draft with an error survives a reload, and the error stands at its line.
	do(t, ctx, enter("#definition", `e.value + '\n[primitives.extra]\nagent = "ocf:quorate:Htpp"\nmeta = { target-role = "Stopped" }\n'`))
	visit(t, ctx, "/configuration", "#draft .pill")
	do(t, ctx, click("Line"))
	waitText(t, ctx, ".drawing .bad em", "Htpp")
	do(t, ctx, until(`[...document.querySelectorAll('.plan button')].at(-1).disabled`))
	look(t, ctx, "configuration")
	do(t, ctx, enter("#definition", `e.value.replace('Htpp', 'Http')`))
	waitText(t, ctx, ".diff", "extra")
	do(t, ctx, click("Apply changes"))
	waitText(t, ctx, "#editplan", "were applied")
	visit(t, ctx, "/configuration", ".drawing .table")
	do(t, ctx, until("!document.querySelector('#draft .pill')"), enter("#definition", `e.value.replace(/\[primitives\.extra\][^[]*/, '')`), click("Apply changes"))
	waitText(t, ctx, "#editplan", "were applied")

	// The form refuses what the plan refuses, and adds what it accepts.
	do(t, ctx, click("Add a service"), click("service"), enter("[name=id]", "'site'"), enter("[name=unit]", "'nginx'"), click("Preview changes"))
	waitText(t, ctx, "#problems", "site")
	do(t, ctx, click("Choose another"))
	look(t, ctx, "add")
	do(t, ctx, enter("#find", "'quorate'"), click("ocf:quorate:Http"), enter("[name=id]", "'portal'"), enter("[name=listen]", "'127.0.11.9:8090'"),
		enter("[name=state]", strconv.Quote(cluster(t))), enter("[name=binary]", strconv.Quote(labProgram(t))), click("Preview changes"))
	waitText(t, ctx, "#editplan", "Start portal on")
	look(t, ctx, "form")
	do(t, ctx, click("Add service"), click("Open portal"))
	waitText(t, ctx, ".heading", "Running")
}

// labProgram is what the agent Http starts.
func labProgram(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs("../../../bin/quorate-lab")
	if err != nil {
		t.Fatal(err)
	}
	return path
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
	do(t, ctx, click("web5"), click("Stop"))
	waitText(t, ctx, "#askdoes", "Stop web5")
	waitText(t, ctx, "#askdenied", "You may not stop a resource: daemon (uid:1) has only the role reader. Ask somebody who may: root.")
	waitText(t, ctx, "#looks", "change nothing")
	if value[bool](t, ctx, "!!document.getElementById('yes')") {
		t.Error("the reader is offered to do it")
	}
	shot(t, ctx, "refused")
	// The daemon says the same to who asks it nevertheless.
	if got := value[string](t, ctx, "import('/store.js').then(m => m.ask('/api/do', {do: 'stop', on: 'web5'})).then(() => 'done', e => e.message)", awaitPromise); !strings.Contains(got, "(uid:1) may not") {
		t.Errorf("without the page: %s", got)
	}
	if !strings.Contains(waitText(t, ctx, ".heading", "web5"), "Running") {
		t.Error("the refused action was carried out")
	}
}

func TestBrowser_Tickets(t *testing.T) {
	base := cluster(t)
	ticket := func(args ...string) {
		cmd := exec.Command("../../../bin/crm_ticket", append([]string{"--ticket", "site", "--force"}, args...)...)
		cmd.Env = append(os.Environ(), "QUORATE_ROOT="+filepath.Join(base, "alpha"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("crm_ticket %v: %v: %s", args, err, out)
		}
	}
	ticket("--grant", "-S", "expires", "-v", "4118126400")
	defer ticket("--cleanup")
	ctx := browse(t, serve(t, socket(base, "alpha")))
	waitText(t, ctx, "#tickets", "Expires 2100-07-0")
	ticket("--revoke")
	waitText(t, ctx, "#tickets", "Not granted")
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
	do(t, ctx, size(1280, 900, false))
	moved := value[string](t, ctx, `document.querySelector('.svc:not(.whole, .member):has([title="Running on gamma"])').dataset.key`)
	do(t, second, click(moved))
	waitText(t, second, ".heading", "on gamma")
	kill(t, base, "gamma")
	do(t, ctx, front.BringToFront()) // what lies behind another page is drawn once in a while
	for _, want := range []string{"gamma is down since", "it was fenced at", "What ran there runs now: ", moved} {
		waitText(t, ctx, "#troubles", want)
	}
	waitText(t, ctx, `.node[data-key="gamma"].is-bad`, "Offline")
	waitText(t, ctx, "#links", "No node hears gamma")
	waitText(t, ctx, row(moved), "Running")
	look(t, ctx, "recovered")
	where := nodeOf(t, ctx, moved)
	waitText(t, second, ".heading", "on "+where)

	// The incident explains it, on the page and in its export.
	do(t, ctx, click("Incidents"))
	waitText(t, ctx, "#incidents", "Node gamma was lost")
	look(t, ctx, "incidents")
	do(t, ctx, chromedp.Click("#incidents a", chromedp.ByQuery))
	for _, want := range []string{"gamma sent its last heartbeat", "fenced gamma (reboot, device power)", "moved from gamma to " + where} {
		waitText(t, ctx, "#story", want)
	}
	for _, want := range []string{"Detect loss of gamma", "Fence gamma", "Start " + moved} {
		waitText(t, ctx, "#chart", want)
	}
	look(t, ctx, "incident")
	incident := value[string](t, ctx, "location.pathname")
	if file := value[string](t, ctx, "fetch(document.querySelector('a[download]').href).then(r => r.text())", awaitPromise); !strings.Contains(file, "Start "+moved) {
		t.Errorf("the export lacks the start of %s:\n%s", moved, file)
	}
	do(t, ctx, click("Status"))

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

	// The node that was lost has not seen its incident, and shows that of the others.
	other := browse(t, serve(t, socket(base, "gamma")))
	visit(t, other, incident, "#story")
	waitText(t, other, "#story", "gamma joined the cluster again")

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
	waitText(t, second, ".heading", "Running")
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
