package contract_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/ops/contract"
)

func fileWith(schema string) string { return `{"topic":"t","types":{"e":{"schema":` + schema + `}}}` }

func inLists(depth int, schema string) string {
	return strings.Repeat(`{"items":`, depth) + schema + strings.Repeat("}", depth)
}

func TestReadNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"at most 4 MiB":                    strings.Repeat(" ", 4<<20+1),
		"nested 604 levels":                fileWith(inLists(600, "{}")),
		"values, want at most":             fileWith(`{"anyOf":[` + strings.Repeat("true,", 100_000) + "true]}"),
		"size times its average depth":     fileWith(inLists(90, fmt.Sprintf(`{"title":"%200000s"}`, ""))),
		"a schema is null":                 fileWith(`{"items":{"anyOf":[null]}}`),
		"line 1 has a Markdown code fence": "```json\n{}\n```",
		"line 2 has a non-breaking space":  "{\n\u00a0\"topic\":\"t\"}",
		"line 3: invalid character":        "{\n\"topic\":\"t\",\n}",
		`it has no "topic"`:                "\xff\xfe{\x00}\x00",
		"line 1 is not UTF-8":              "{\x00}\x00",
		"update Seambus":                   `{"topic":"t","format":3}`,
	} {
		if _, err := contract.Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestChangeInsideAnAlternativeDoesNotPass(t *testing.T) {
	t.Parallel()
	listOf := func(kind string) *contract.Contract {
		c, err := contract.Read(strings.NewReader(fileWith(`{"anyOf":[{"type":"null"},{"type":"array","items":{"type":"` + kind + `"}}]}`)))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if changes := contract.Compare(listOf("string"), listOf("integer")); len(changes) != 1 || !changes[0].Breaks() {
		t.Errorf("got %v, want one breaking change", changes)
	}
	if changes := contract.Compare(listOf("string"), listOf("string")); changes != nil {
		t.Errorf("got %v for the same schema", changes)
	}
}

type (
	listOfItself []listOfItself
	binaryTree   struct{ Children [2]*binaryTree }
)

func TestListsThatContainThemselvesHaveAContract(t *testing.T) {
	t.Parallel()
	of(t, value[listOfItself]{})
	of(t, value[binaryTree]{})
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(fileWith(`{"type":["null","object"],"properties":{"a":{"anyOf":[{"type":"null"},{"$ref":"#"}]},"b":{"enum":[1,"a",null]}},"required":["a"]}`)))
	f.Add([]byte(fileWith(inLists(2, `{"additionalProperties":true,"propertyNames":{"contentSchema":{"minimum":0}}}`))))
	f.Add([]byte(`{"topic":"t","format":2,"types":{"e":{"schemaVersion":"2","schema":true,"upgrades":{"1":{}}}},"firstFormat":{"e":{"contentType":"a"}}}`))
	other, err := contract.Read(strings.NewReader(fileWith(`{"type":"object","properties":{"a":true}}`)))
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		c, err := contract.Read(bytes.NewReader(text))
		if err != nil {
			return
		}
		contract.Compare(c, c)
		contract.Compare(c, other)
		contract.Compare(other, c)
		contract.AsyncAPI(contract.Service{Contracts: map[string]*contract.Contract{c.Topic: c}})
	})
}
