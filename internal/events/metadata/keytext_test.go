package metadata_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/events/metadata"
)

func TestDifferentKeysHaveDifferentTexts(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ż", 200)
	seen := make(map[string]string)
	for _, key := range []string{
		"", "42", "żółć", strings.Repeat("k", 255), strings.Repeat("k", 256), long + "a", long + "b", "a\nb", "\x00", "\x00\x00",
		"\x00\x00\x00\x00\x00\x00\x00\x2a", "\xff", "\xfe", strings.Repeat("\xff", 300) + "a", strings.Repeat("\xff", 300) + "b",
	} {
		text := metadata.KeyText(key)
		if len(text) > metadata.MaxKeyBytes || !metadata.Printable(text) {
			t.Errorf("%.40q has the text %q", key, text)
		}
		if metadata.KeyText(text) != text {
			t.Errorf("the text of %q is %q", text, metadata.KeyText(text))
		}
		if len(key) <= metadata.MaxKeyBytes && metadata.Printable(key) && text != key {
			t.Errorf("%q was changed to %q", key, text)
		}
		if other, taken := seen[text]; taken {
			t.Errorf("%.40q and %.40q have the same text %q", key, other, text)
		}
		seen[text] = key
	}
}
