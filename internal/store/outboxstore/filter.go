package outboxstore

import (
	"slices"
	"strconv"
	"strings"
)

// TopicFilter selects the listed topics or, if Exclude is true, all others. A filter without topics
// selects all rows.
type TopicFilter struct {
	Topics  []string
	Exclude bool
}

// Matches reports whether the filter selects a topic.
func (f TopicFilter) Matches(topic string) bool {
	return len(f.Topics) == 0 || slices.Contains(f.Topics, topic) != f.Exclude
}

// Without returns a filter that omits some topics too. It returns false if no topic is left.
func (f TopicFilter) Without(topics []string) (TopicFilter, bool) {
	if f.Exclude || len(f.Topics) == 0 {
		return TopicFilter{Topics: slices.Concat(f.Topics, topics), Exclude: true}, true
	}
	rest := slices.DeleteFunc(slices.Clone(f.Topics), func(topic string) bool { return slices.Contains(topics, topic) })
	return TopicFilter{Topics: rest}, len(rest) > 0
}

// after inserts the filter into a statement, directly after a condition. The coalesce hides the
// comparison from the planner, which would otherwise prefer an index by topic and sort all its rows.
func (f TopicFilter) after(condition, text string, args []any) (string, []any) {
	if len(f.Topics) == 0 {
		return text, args
	}
	params := make([]string, len(f.Topics))
	for i, topic := range f.Topics {
		args = append(args, topic)
		params[i] = "$" + strconv.Itoa(len(args))
	}
	in := ` IN (`
	if f.Exclude {
		in = ` NOT IN (`
	}
	return strings.Replace(text, condition, condition+` AND coalesce(topic`+in+strings.Join(params, ", ")+`), false)`, 1), args
}

// Of returns a view whose searches for pending rows see only the topics of a filter.
func (s *UnpublishedRows) Of(topics TopicFilter) *UnpublishedRows {
	view := *s
	view.topics = topics
	return &view
}
