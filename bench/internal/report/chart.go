package report

import (
	"bytes"
	"fmt"
)

// chartFile is the chart at the top of the report.
const chartFile = "speed.svg"

// bar is a side that the chart compares with River. ratio is the name of its figure relative to River.
type bar struct{ name, ratio, colour string }

const blue, grey = "#56b4e9", "#bbbbbb"

var bars = []bar{
	{"Seambus, Send and Writes", "writes/river", blue},
	{"Seambus, InTx and Handle", "handle/river", blue},
	{"River, hand-written SQL", "river SQL/river", grey},
}

// The chart's layout, in pixels.
const (
	chartWidth = 720
	barsLeft   = 200
	barsWidth  = 335
	rowHeight  = 24
	titleSpace = 34
)

// chart draws the rates of the whole path as bars on one scale. It has its own background, so that it
// can be read on a dark page.
func (r *Report) chart() []byte {
	highest := max(1, r.value(figures["river"]).Max)
	for _, b := range bars {
		f := figures[b.ratio]
		highest = max(highest, r.value(f.of(f.side)).Max)
	}
	var body bytes.Buffer
	y := 36
	row := func(name, colour string, f figure, note string) {
		y += rowHeight
		fmt.Fprintf(&body, `<text x="%d" y="%d" text-anchor="end">%s</text>`+"\n", barsLeft-8, y, name)
		v := r.value(f)
		if v.N == 0 {
			fmt.Fprintf(&body, `<text x="%d" y="%d">%s</text>`+"\n", barsLeft, y, notMeasured)
			return
		}
		x := func(rate float64) float64 { return barsLeft + barsWidth*rate/highest }
		fmt.Fprintf(&body, `<rect x="%d" y="%d" width="%.0f" height="18" fill="%s"/>`+"\n", barsLeft, y-14, x(v.Median)-barsLeft, colour)
		fmt.Fprintf(&body, `<path d="M%.0f %dv8m0 -4H%.0fm0 -4v8" stroke="#1f2328" fill="none"/>`+"\n", x(v.Min), y-9, x(v.Max))
		fmt.Fprintf(&body, `<text x="%.0f" y="%d"><tspan font-weight="bold">%s</tspan>%s</text>`+"\n", x(v.Max)+6, y, number(v.Median), note)
	}
	for _, b := range bars {
		f := figures[b.ratio]
		row(b.name, b.colour, f.of(f.side), fmt.Sprintf(" = %s × River", number(r.value(f).Median)))
	}
	row("River", grey, figures["river"], "")
	y += titleSpace
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="Helvetica, Arial, sans-serif" font-size="14" fill="#1f2328">
<rect width="100%%" height="100%%" fill="#fff"/>
<text x="12" y="26" font-size="16" font-weight="bold">Events a second on PostgreSQL, from the producer's to the handler's commit</text>
%s<text x="12" y="%d" font-size="12" fill="#59636e">A bar is the median of the rounds. Its line goes from the slowest round to the fastest.</text>
</svg>
`, chartWidth, y+14, &body, y)
}
