// Package browser tests web pages in Chromium. It is a module of its own, so that users of Seambus
// do not inherit the library that drives the browser.
package browser
