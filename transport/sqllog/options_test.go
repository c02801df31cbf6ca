package sqllog

// These options let tests change single settings.

func WithMaxGap(n int) Option { return option(func(c *config) { c.MaxGap = n }) }
