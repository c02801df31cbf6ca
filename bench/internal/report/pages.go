package report

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/seambus/seambus/bench/internal/frame"
)

//go:embed pages
var templates embed.FS

// pages has, for each page that shows figures, the template that writes them. The template's text
// stands in the page between two markers.
var pages = map[string]string{
	"README.md":                     "readme.tmpl",
	"docs/reference/performance.md": "performance.tmpl",
	"docs/reference/sqs.md":         "sqs.tmpl",
}

const (
	beginMarker = "<!-- bench/run writes this part from bench/internal/report/pages/%s -->\n"
	endMarker   = "<!-- end of the part that bench/run writes -->\n"
)

// WritePages writes the figures into the pages of the repository in root.
func (r *Report) WritePages(root string) error {
	var errs []error
	for page := range pages {
		text, err := r.page(root, page)
		if err == nil {
			err = write(root, page, text)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// page returns a page with the figures of this report.
func (r *Report) page(root, page string) ([]byte, error) {
	old, err := os.ReadFile(filepath.Join(root, page)) //nolint:gosec // the names are in this file
	if err != nil {
		return nil, err
	}
	begin := fmt.Sprintf(beginMarker, pages[page])
	before, rest, _ := strings.Cut(string(old), begin)
	_, after, found := strings.Cut(rest, endMarker)
	if !found {
		return nil, fmt.Errorf("%s has no place for the figures: add the lines %q and %q", page, begin, endMarker)
	}
	part, _, err := r.fill(pages[page])
	return []byte(before + begin + "\n" + part + "\n" + endMarker + after), err
}

// fill returns the text of a template, and the figures that it shows.
func (r *Report) fill(name string) (text string, shown []figure, err error) {
	show := func(format func(frame.Spread) string) func(string) (string, error) {
		return func(name string) (string, error) {
			f, ok := figures[name]
			if !ok {
				return "", fmt.Errorf("no figure is called %q: add it to figures.go", name)
			}
			shown = append(shown, f)
			if v := r.value(f); v.N > 0 {
				return format(v), nil
			}
			return "(" + notMeasured + ")", nil
		}
	}
	t, err := template.New(name).Funcs(template.FuncMap{
		"figure": show(spread),
		"median": show(func(v frame.Spread) string { return number(v.Median) }),
		"whole":  show(func(v frame.Spread) string { return fmt.Sprintf("%.0f", v.Median) }),
		"tenths": show(func(v frame.Spread) string { return fmt.Sprintf("%.1f", v.Median) }),
	}).ParseFS(templates, "pages/"+name)
	if err != nil {
		return "", nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, r)
	return out.String(), shown, err
}
