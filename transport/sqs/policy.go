package sqs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	awsarn "github.com/aws/aws-sdk-go-v2/aws/arn"
)

// answer says whether a part of a policy applies to a delivery by SNS. In this order, min means
// "and", and max means "or".
type answer int

const (
	no answer = iota
	maybe
	yes
)

func (a answer) not() answer { return yes - a }

// policy is the access policy of a queue. Its statements stay as they were written.
type policy struct {
	Version   string                     `json:"Version,omitempty"`
	ID        string                     `json:"Id,omitempty"`
	Statement oneOrMany[json.RawMessage] `json:"Statement"`
}

type statement struct {
	Effect      string                       `json:"Effect"`
	Principal   json.RawMessage              `json:"Principal"`
	Action      values                       `json:"Action"`
	NotAction   values                       `json:"NotAction"`
	Resource    values                       `json:"Resource"`
	NotResource values                       `json:"NotResource"`
	Condition   map[string]map[string]values `json:"Condition"`
}

// oneOrMany is a list that needs no brackets if it has one element.
type oneOrMany[T any] []T

type values = oneOrMany[any]

func (l *oneOrMany[T]) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // an account may be written as a number
	if bytes.HasPrefix(text, []byte("[")) {
		return d.Decode((*[]T)(l))
	}
	*l = make([]T, 1)
	return d.Decode(&(*l)[0])
}

// judgePolicy says whether a statement allows the topic to deliver to the queue, and whether one
// denies it.
func judgePolicy(text, queueARN, topicARN string) (allows, denies answer) {
	var p policy
	if text != "" && json.Unmarshal([]byte(text), &p) != nil {
		return maybe, maybe
	}
	return p.judge(queueARN, topicARN)
}

func (p policy) judge(queueARN, topicARN string) (allows, denies answer) {
	for _, raw := range p.Statement {
		var s statement
		switch err := json.Unmarshal(raw, &s); {
		case err == nil && s.Effect == "Allow":
			allows = max(allows, s.applies(queueARN, topicARN))
		case err == nil && s.Effect == "Deny":
			denies = max(denies, s.applies(queueARN, topicARN))
		default:
			allows, denies = max(allows, maybe), max(denies, maybe)
		}
	}
	return allows, denies
}

func (s *statement) applies(queueARN, topicARN string) answer {
	likeFold := func(pattern, text string) bool { return like(strings.ToLower(pattern), strings.ToLower(text)) }
	all := min(s.namesSNS(), covers(s.Action, s.NotAction, "sqs:SendMessage", likeFold), covers(s.Resource, s.NotResource, queueARN, like))
	for operator, keys := range s.Condition {
		for key, wanted := range keys {
			all = min(all, holds(operator, key, wanted, topicARN))
		}
	}
	return all
}

const snsService = "sns.amazonaws.com"

func (s *statement) namesSNS() answer {
	if string(s.Principal) == `"*"` {
		return yes
	}
	var kinds map[string]values
	if json.Unmarshal(s.Principal, &kinds) != nil {
		return maybe // NotPrincipal
	}
	regional := matches(kinds["Service"], "sns.", strings.HasPrefix) // some regions need such a name, and others do not accept it
	return max(matches(kinds["AWS"], "*", equal), matches(kinds["Service"], snsService, equal), min(regional, maybe))
}

// covers judges an element such as Action together with its opposite.
func covers(listed, excepted values, text string, match func(pattern, text string) bool) answer {
	switch {
	case listed != nil:
		return matches(listed, text, match)
	case excepted != nil:
		return matches(excepted, text, match).not()
	default:
		return maybe
	}
}

var operators = map[string]func(pattern, text string) bool{
	"ArnEquals": like, "ArnLike": like, // in IAM both accept wildcards
	"StringEquals": equal, "StringLike": like, "StringEqualsIgnoreCase": strings.EqualFold, "Bool": strings.EqualFold,
}

// holds judges one condition.
func holds(operator, key string, wanted values, topicARN string) answer {
	topic, _ := awsarn.Parse(topicARN) // the account of an invalid ARN is unknown
	value := map[string]string{
		"aws:sourcearn": topicARN, "aws:sourceaccount": topic.AccountID, "aws:securetransport": "true",
		"aws:principalisawsservice": "true", "aws:principalservicename": snsService,
	}[strings.ToLower(key)]
	// These parts change nothing for a key that has exactly one value.
	operator = strings.NewReplacer("ForAnyValue:", "", "ForAllValues:", "", "IfExists", "").Replace(operator)
	positive := strings.Replace(operator, "Not", "", 1)
	switch match := operators[positive]; {
	case match == nil || value == "":
		return maybe
	case positive != operator:
		return matches(wanted, value, match).not()
	default:
		return matches(wanted, value, match)
	}
}

func matches(patterns values, text string, match func(pattern, text string) bool) answer {
	result := no
	for _, p := range patterns {
		if pattern := fmt.Sprint(p); strings.Contains(pattern, "${") { // a policy variable
			result = maybe
		} else if match(pattern, text) {
			return yes
		}
	}
	return result
}

func equal(a, b string) bool { return a == b }

// like matches a pattern with the wildcards * and ?.
func like(pattern, text string) bool {
	expr := strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
	ok, err := regexp.MatchString("^"+expr+"$", text)
	return ok && err == nil
}
