package wiring

import (
	"fmt"
	"strings"
)

// Mermaid returns the description as a Mermaid flowchart, which GitHub and GitLab render in a
// "mermaid" code block.
func (b Bus) Mermaid() string {
	var t strings.Builder
	t.WriteString("flowchart LR\n")
	topics := make(map[string]string) // node by topic
	topic := func(name string) string {
		if topics[name] == "" {
			topics[name] = fmt.Sprintf("t%d", len(topics)+1)
			fmt.Fprintf(&t, "  %s[[%s]]\n", topics[name], label("topic "+name))
		}
		return topics[name]
	}
	fmt.Fprintf(&t, "  broker{{%s}}\n", label(b.transports()))
	for i, o := range b.Outboxes {
		fmt.Fprintf(&t, "  o%d[(%s)]\n", i+1, label("outbox "+o.Name, o.Database))
		arrow := "-- relay -->"
		if !o.Relayed {
			arrow = "-. relayed elsewhere .->"
		}
		fmt.Fprintf(&t, "  o%d %s broker\n", i+1, arrow)
	}
	if b.Inbox != nil {
		fmt.Fprintf(&t, "  inbox[(%s)]\n", label("inbox", b.Inbox.Database))
	}
	for i, s := range b.Subscriptions {
		if topics[s.Topic] == "" {
			fmt.Fprintf(&t, "  broker --> %s\n", topic(s.Topic))
		}
		events := strings.Join(s.Handled, ", ")
		fmt.Fprintf(&t, "  s%d[%s]\n  %s --> %s\n", i+1, label("group "+s.Group, events), topic(s.Topic), arrowTo(s.Queue, i+1))
		if b.Inbox != nil {
			fmt.Fprintf(&t, "  s%d --> inbox\n", i+1)
		}
		if !strings.HasPrefix(s.DeadLetters, "the inbox") {
			fmt.Fprintf(&t, "  s%d -. dead-letters .-> d%d[%s]\n", i+1, i+1, label(s.DeadLetters))
		}
	}
	return t.String()
}

func arrowTo(queue string, group int) string {
	if queue == "" {
		return fmt.Sprintf("s%d", group)
	}
	return fmt.Sprintf("q%d[[%s]] --> s%d", group, label(queue), group)
}

// label returns the lines as a quoted label. It escapes characters that have a meaning in Mermaid.
func label(lines ...string) string {
	var kept []string
	for _, l := range lines {
		if l != "" {
			kept = append(kept, strings.NewReplacer("#", "#35;", `"`, "#quot;", "<", "#lt;", ">", "#gt;", "\n", " ").Replace(l))
		}
	}
	return `"` + strings.Join(kept, "<br>") + `"`
}
