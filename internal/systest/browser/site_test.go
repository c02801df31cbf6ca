//go:build browser

package browser_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// serveSite serves the result of make site; make test-all builds it, and sets the variable.
// Its policy lets the browser load nothing from other servers, and log
// each try as an error.
func serveSite(t *testing.T) string {
	t.Helper()
	files := http.FileServer(http.Dir(testlevel.Server(t, "SEAMBUS_TEST_SITE")))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'self' 'unsafe-inline' data:")
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestSiteFindsDeadLettersAndDrawsTheirDiagramWithoutANetwork(t *testing.T) {
	for scheme, colours := range map[string]string{"light": "default", "dark": "slate"} {
		t.Run(scheme, func(t *testing.T) {
			address := serveSite(t)
			b := openPage(t, 1400, 900, 1)
			b.prefer("prefers-color-scheme", scheme)
			b.showDiagramsToScripts()
			b.run(chromedp.Navigate(address))
			b.is("the colours follow the system", `document.body.dataset.mdColorScheme === "`+colours+`"`)
			b.search("dead letter")
			const result = `.md-search-result__item:first-child > a[href*="dead-letters.html"][href*="h=dead+letter"]`
			b.is("the runbook is the first result", `document.querySelector('`+result+`')`)
			b.shootSite(scheme + "-search")
			b.run(chromedp.Click(result))
			b.is("the page has its diagram", `location.pathname.endsWith("/dead-letters.html") &&
				[...document.querySelectorAll('div.mermaid')].some(d => d.shadowRoot?.querySelector('svg')?.textContent.includes("dead letter"))`)
			b.shootSite(scheme + "-page")
			b.quiet()
		})
	}
}

// One test has both, because the search builds its index at each load of a page.
func TestSiteHeaderSearchesTheManualAndLinksToTheCode(t *testing.T) {
	b := openPage(t, 1400, 900, 1)
	b.run(chromedp.Navigate(serveSite(t)))
	for query, want := range map[string]string{
		"OnMissed":          "guide/watch.html",
		"WithPools":         "guide/production.html",
		"permission denied": "reference/databases.html",
		"DLQ":               "operations/dead-letters.html",
		"priority":          "guide/jobs.html",
		"cron":              "guide/events.html",
		"idempotency key":   "guide/failures.html",
	} {
		b.search(query)
		first := b.list(`[...document.querySelectorAll('.md-search-result__item > a:first-child')].slice(0, 3).map(a => a.pathname)`)
		t.Log(query, first)
		if !slices.Contains(first, "/docs/"+want) {
			t.Errorf("the first results for %q are %q, want %s among them", query, first, want)
		}
	}
	links := b.list(`[...document.querySelectorAll('header a')].filter(a => a.checkVisibility()).map(a => a.href)`)
	for _, want := range []string{"https://github.com/seambus/seambus", "https://pkg.go.dev/github.com/seambus/seambus"} {
		if !slices.Contains(links, want) {
			t.Errorf("the header links to %q, and not to %s", links, want)
		}
	}
}

// phoneFaults lists a page's diagrams with text below 11 pixels, and the names that break although
// they fit on a line. It also reports a page that is wider than the screen.
const phoneFaults = `(() => {
	const faults = [], width = document.querySelector('article').clientWidth
	if (document.documentElement.scrollWidth > screen.width) faults.push('the page scrolls sideways')
	for (const diagram of document.querySelectorAll('div.mermaid')) {
		const svg = diagram.shadowRoot.querySelector('svg'), label = svg.querySelector('.nodeLabel')
		const size = parseFloat(getComputedStyle(label).fontSize) * svg.getScreenCTM().a
		if (size < 11) faults.push('the diagram with "' + label.textContent + '" has text of ' + size.toFixed(1) + ' pixels')
	}
	for (const code of document.querySelectorAll('article :not(pre) > code')) {
		const text = new Range()
		text.selectNodeContents(code)
		const lines = [...text.getClientRects()], length = lines.reduce((sum, line) => sum + line.width, 0)
		if (lines.length > 1 && length < 0.8 * width) faults.push(code.textContent + ' breaks')
	}
	return faults
})()`

func TestSiteCanBeReadOnAPhone(t *testing.T) {
	address := serveSite(t)
	b := openPage(t, 375, 2400, 1)
	b.showDiagramsToScripts()
	for _, name := range []string{"index", "docs/guide/first-service", "docs/guide/failures", "docs/guide/production"} {
		b.run(chromedp.Navigate(address + "/" + name + ".html"))
		b.is("the diagrams are drawn", `[...document.querySelectorAll('.mermaid')].every(d => d.shadowRoot?.querySelector('svg')) &&
			document.querySelectorAll('.mermaid').length >= document.querySelectorAll('script[src$="mermaid.min.js"]').length`)
		if faults := b.list(phoneFaults); len(faults) > 0 {
			t.Errorf("%s:\n%s", name, strings.Join(faults, "\n"))
		}
		b.shootSite("phone-" + filepath.Base(name))
	}
}

func TestSiteCutsOffNoCodeOnALaptop(t *testing.T) {
	address := serveSite(t)
	b := openPage(t, 1280, 900, 1)
	const blocks = `[...document.querySelectorAll('article pre > code')]`
	for _, name := range pagesWithCode(t) {
		b.run(chromedp.Navigate(address + "/" + name))
		b.is("the page has code", blocks+`.length > 0`)
		if cut := b.list(blocks + `.filter(c => c.scrollWidth > c.clientWidth + 1).map(c => c.textContent.slice(0, 60))`); len(cut) > 0 {
			t.Errorf("%s cuts off %q", name, cut)
		}
	}
}

// pagesWithCode returns the pages of the manual that have a block of code. It adds one page of a source
// file, because all of these have the same layout.
func pagesWithCode(t *testing.T) []string {
	t.Helper()
	site := os.DirFS(testlevel.Server(t, "SEAMBUS_TEST_SITE"))
	var manual []string
	must(t, fs.WalkDir(site, "docs", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".html" {
			return err
		}
		html, err := fs.ReadFile(site, name)
		if bytes.Contains(html, []byte("<pre><span></span><code>")) {
			manual = append(manual, name)
		}
		return err
	}))
	if len(manual) == 0 {
		t.Fatal("no page of the manual has code")
	}
	return append(manual, "index.html", "examples/quickstart/main.go.html")
}

// showDiagramsToScripts opens the shadow roots in which the theme hides each diagram.
func (b *browser) showDiagramsToScripts() {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `const attach = Element.prototype.attachShadow
			Element.prototype.attachShadow = function () { return attach.call(this, {mode: "open"}) }`,
	})
	must(b.t, err)
}

// search enters a query at once, so that no result belongs to a part of it, and waits for the answer.
func (b *browser) search(query string) {
	b.t.Helper()
	const state = `document.querySelector('.md-search-result__meta').textContent`
	enter := func(text string) {
		b.list(`(input => (input.focus(), input.value = "` + text + `", input.dispatchEvent(new KeyboardEvent("keyup")), []))
			(document.querySelector('input[name=query]'))`)
	}
	b.is("the search is ready", `!`+state+`.includes("Initializing")`)
	enter("")
	b.is("the search is empty", state+`.includes("Type to start") && !document.querySelector('.md-search-result__item')`)
	enter(query)
	b.is("the search has answered", state+`.includes("matching document")`)
}

// list returns the value of an expression that is a list of strings.
func (b *browser) list(expression string) []string {
	b.t.Helper()
	values, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](expression))
	must(b.t, err)
	return values
}

// shootSite saves a screenshot if SITE_SCREENSHOTS names a directory.
func (b *browser) shootSite(name string) {
	b.t.Helper()
	if dir := os.Getenv("SITE_SCREENSHOTS"); dir != "" {
		png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600))
	}
}
