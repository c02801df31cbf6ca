package fakeaws

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"
)

// ServeHTTP answers the AWS SDK, for SQS and SNS at the same endpoint. It accepts any credentials.
// Serve it with httptest.NewServer, which listens on loopback.
func (b *Broker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if op, isSQS := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."); isSQS {
		out, err := invoke[sqs.Options](r.Context(), b, op, func(in any) error { return json.Unmarshal(body, in) })
		answerJSON(w, out, err)
		return
	}
	form, _ := url.ParseQuery(string(body)) // a broken form has no action
	op := form.Get("Action")
	out, err := invoke[sns.Options](r.Context(), SNS{b}, op, func(in any) error {
		readForm(form, "", reflect.ValueOf(in).Elem())
		return nil
	})
	answerXML(w, op, out, err)
}

// invoke calls the method op of a service, if it has the signature of the SDK's methods.
func invoke[Options any](ctx context.Context, service any, op string, decode func(in any) error) (any, error) {
	method := reflect.ValueOf(service).MethodByName(op)
	if !method.IsValid() || method.Type().NumIn() != 3 || method.Type().In(2) != reflect.TypeFor[[]func(*Options)]() {
		return nil, Error("InvalidAction", "the fake has no action %q", op)
	}
	in := reflect.New(method.Type().In(1).Elem())
	if err := decode(in.Interface()); err != nil {
		return nil, Error("InvalidParameterValue", "%v", err)
	}
	results := method.Call([]reflect.Value{reflect.ValueOf(ctx), in})
	err, _ := reflect.TypeAssert[error](results[1])
	return results[0].Interface(), err
}

// refusal returns an error as AWS sends it. It ends the connection if the answer is lost, or the
// caller has gone.
func refusal(err error) (status int, code, text string) {
	api, ok := errors.AsType[smithy.APIError](err)
	if _, lost := errors.AsType[LostAnswerError](err); lost || !ok {
		panic(http.ErrAbortHandler)
	}
	if api.ErrorCode() == internalError {
		return http.StatusInternalServerError, internalError, api.ErrorMessage()
	}
	return http.StatusBadRequest, api.ErrorCode(), api.ErrorMessage()
}

// olderCodes are the codes that SQS still sends in a header. The SDK reports these.
var olderCodes = map[string]string{
	"QueueDoesNotExist":    "AWS.SimpleQueueService.NonExistentQueue",
	"QueueDeletedRecently": "AWS.SimpleQueueService.QueueDeletedRecently",
	"QueueNameExists":      "QueueAlreadyExists",
}

// answerJSON writes an answer of SQS. The SDK's types have the names of the protocol.
func answerJSON(w http.ResponseWriter, out any, err error) {
	w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	if err != nil {
		status, code, text := refusal(err)
		if older := olderCodes[code]; older != "" {
			code, out = older, map[string]string{"__type": "com.amazonaws.sqs#" + code, "message": text}
		} else {
			out = map[string]string{"__type": "com.amazonaws.sqs#" + code[strings.LastIndexByte(code, '.')+1:], "message": text}
		}
		w.Header().Set("X-Amzn-Query-Error", code+";Sender")
		w.WriteHeader(status)
	}
	if err := json.NewEncoder(w).Encode(out); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// readForm fills v from the parameters of SNS that begin with name. It reports whether there are any.
func readForm(form url.Values, name string, v reflect.Value) (found bool) {
	switch v.Kind() { //nolint:exhaustive // the types of SNS have no other kinds
	case reflect.Pointer:
		value := reflect.New(v.Type().Elem())
		if found = readForm(form, name, value.Elem()); found {
			v.Set(value)
		}
		return found
	case reflect.Struct:
		for field, value := range v.Fields() {
			found = field.IsExported() && readForm(form, strings.TrimPrefix(name+"."+field.Name, "."), value) || found
		}
		return found
	case reflect.Map:
		return readMap(form, name, v)
	case reflect.Slice:
		return readList(form, name, v)
	case reflect.Bool:
		v.SetBool(form.Get(name) == "true")
	default:
		v.SetString(form.Get(name))
	}
	return form.Has(name)
}

func readMap(form url.Values, name string, v reflect.Value) (found bool) {
	keyName, valueName := "key", "value"
	if strings.HasSuffix(name, "MessageAttributes") {
		keyName, valueName = "Name", "Value"
	}
	v.Set(reflect.MakeMap(v.Type()))
	for {
		at := fmt.Sprintf("%s.entry.%d.", name, v.Len()+1)
		if !form.Has(at + keyName) {
			return v.Len() > 0
		}
		value := reflect.New(v.Type().Elem()).Elem()
		readForm(form, at+valueName, value)
		v.SetMapIndex(reflect.ValueOf(form.Get(at+keyName)), value)
		form.Del(at + keyName)
	}
}

func readList(form url.Values, name string, v reflect.Value) (found bool) {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		if data, err := base64.StdEncoding.DecodeString(form.Get(name)); err == nil && len(data) > 0 {
			v.SetBytes(data)
		}
		return form.Has(name)
	}
	for {
		member := reflect.New(v.Type().Elem()).Elem()
		if !readForm(form, fmt.Sprintf("%s.member.%d", name, v.Len()+1), member) {
			return v.Len() > 0
		}
		v.Set(reflect.Append(v, member))
	}
}

// answerXML writes an answer of SNS.
func answerXML(w http.ResponseWriter, op string, out any, err error) {
	var text bytes.Buffer
	status := http.StatusOK
	if err != nil {
		var failure struct {
			Error struct{ Code, Message string }
		}
		status, failure.Error.Code, failure.Error.Message = refusal(err)
		writeXML(&text, "ErrorResponse", reflect.ValueOf(failure))
	} else {
		text.WriteString("<" + op + "Response>")
		writeXML(&text, op+"Result", reflect.ValueOf(out))
		text.WriteString("</" + op + "Response>")
	}
	w.Header().Set("Content-Type", "text/xml")
	w.WriteHeader(status)
	_, _ = text.WriteTo(w) // the caller may have gone
}

func writeXML(text *bytes.Buffer, name string, v reflect.Value) {
	if v = reflect.Indirect(v); !v.IsValid() {
		return
	}
	text.WriteString("<" + name + ">")
	switch v.Kind() { //nolint:exhaustive // the types of SNS have no other kinds
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && field.Name != "ResultMetadata" {
				writeXML(text, field.Name, value)
			}
		}
	case reflect.Slice:
		for _, member := range v.Seq2() {
			writeXML(text, "member", member)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			text.WriteString("<entry>")
			writeXML(text, "key", key)
			writeXML(text, "value", value)
			text.WriteString("</entry>")
		}
	default:
		_ = xml.EscapeText(text, fmt.Append(nil, v)) // a buffer does not fail
	}
	text.WriteString("</" + name + ">")
}
