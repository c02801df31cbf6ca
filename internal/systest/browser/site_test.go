//go:build browser

package browser_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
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
			_, err := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
				Source: `const attach = Element.prototype.attachShadow // the theme hides each diagram from scripts
					Element.prototype.attachShadow = function () { return attach.call(this, {mode: "open"}) }`,
			})
			must(t, err)
			b.run(chromedp.Navigate(address))
			b.is("the colours follow the system", `document.body.dataset.mdColorScheme === "`+colours+`"`)
			b.is("the search is ready", `document.querySelector('.md-search-result__meta').textContent.includes("Type to start")`)
			b.run(chromedp.Click(`input[name=query]`), chromedp.SendKeys(`input[name=query]`, "dead letter"))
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

// shootSite saves a screenshot if SITE_SCREENSHOTS names a directory.
func (b *browser) shootSite(name string) {
	b.t.Helper()
	if dir := os.Getenv("SITE_SCREENSHOTS"); dir != "" {
		png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600))
	}
}
