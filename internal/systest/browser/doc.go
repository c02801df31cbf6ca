// Package browser tests web pages in Chromium. Its tests have the build tag browser, because the
// library that drives the browser takes long to compile.
package browser
