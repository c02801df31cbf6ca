package avroevent

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"github.com/seambus/seambus/event"
)

// record is the schema of an event.
type record struct {
	schema   *avro.Schema
	fullName string
}

// writerSchema is a schema in the registry: one record, or a union of records, which is Confluent's
// way to put several event types under one subject.
type writerSchema struct {
	records []record
	union   bool
}

func newWriterSchema(schema *avro.Schema) (*writerSchema, error) {
	root := schema.Root().ExpandReferences()
	if root.Type != "union" {
		return &writerSchema{records: []record{{schema, fullName(root)}}}, nil
	}
	writer := &writerSchema{union: true}
	for i := range root.Branches {
		branch, err := root.Branches[i].Schema()
		if err != nil {
			return nil, err
		}
		writer.records = append(writer.records, record{branch, fullName(branch.Root())})
	}
	return writer, nil
}

func fullName(n *avro.SchemaNode) string {
	if n.Namespace == "" || strings.Contains(n.Name, ".") {
		return cmp.Or(n.Name, n.Type)
	}
	return n.Namespace + "." + n.Name
}

func unqualified(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// eventType is a Go type of a topic with its schema.
type eventType struct {
	record

	goType  reflect.Type
	wire    string
	old     bool     // an upgrade converts it to the current type
	text    string   // the schema as the type returns it
	names   []string // the record's name and aliases, without namespaces
	subject string
}

// rpcErrorType is the wire name of rpc.Error. Importing it would link package rpc into every service.
const rpcErrorType = "seambus.rpc.error"

// typesOf returns the current and old types of a topic. subject is the template in the config file.
func typesOf(topic *event.Topic, subject string) (types []*eventType, err error) {
	if slices.Contains(topic.Types(), rpcErrorType) {
		return nil, errors.New("a reply topic cannot use Avro, because it lists rpc.Error, which has no Avro schema: " +
			"remove WithCodec(avroevent.Codec{}) from its declaration, do not pass it to avroevent.Producer or avroevent.Consumer, " +
			"and remove it from schema_registry.topics; the request topic can still use Avro")
	}
	var errs []error
	add := func(wire string, rt reflect.Type, old bool) {
		t, err := newEventType(rt)
		if err != nil {
			errs = append(errs, err)
			return
		}
		t.wire, t.old = wire, old
		t.subject = strings.NewReplacer("{topic}", topic.Name(), "{record}", t.fullName).Replace(subject)
		types = append(types, t)
	}
	for _, wire := range topic.Types() {
		if topic.ContentType(wire) != (Codec{}).ContentType() {
			return nil, errors.New("it is not declared as Avro: add WithCodec(avroevent.Codec{}) to its declaration")
		}
		rt, _ := topic.GoType(wire)
		add(wire, rt, false)
		old := topic.OldTypes(wire)
		for _, version := range slices.Sorted(maps.Keys(old)) {
			if _, ok := reflect.TypeAssert[hasSchema](reflect.New(old[version])); ok { // others are from before the topic used Avro
				add(wire, old[version], true)
			}
		}
	}
	return types, errors.Join(errs...)
}

type hasSchema interface{ AvroSchema() string }

func newEventType(rt reflect.Type) (*eventType, error) {
	e, ok := reflect.TypeAssert[hasSchema](reflect.New(rt))
	if !ok {
		return nil, fmt.Errorf("%s has no schema: add the method AvroSchema() string", rt)
	}
	text := e.AvroSchema()
	schema, err := avro.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("AvroSchema of %s: %w", rt, err)
	}
	root := schema.Root().ExpandReferences()
	if root.Type != "record" {
		return nil, fmt.Errorf("AvroSchema of %s has the type %s, want record", rt, root.Type)
	}
	if problems := mismatches(rt, root, ""); len(problems) > 0 {
		return nil, fmt.Errorf("%s does not match its AvroSchema: %s", rt, strings.Join(problems, "; "))
	}
	t := &eventType{record: record{schema, fullName(root)}, goType: rt, text: text}
	for _, name := range append([]string{root.Name}, root.Aliases...) {
		t.names = append(t.names, unqualified(name))
	}
	return t, nil
}

// mismatches lists the fields that only the Go type or only the schema has. The encoder would
// silently drop the former, and fail on the latter.
func mismatches(rt reflect.Type, n *avro.SchemaNode, path string) (problems []string) {
	switch kind := rt.Kind(); {
	case kind == reflect.Pointer:
		return mismatches(rt.Elem(), n, path)
	case n.Type == "union":
		if branches := slices.DeleteFunc(slices.Clone(n.Branches), func(b avro.SchemaNode) bool { return b.Type == "null" }); len(branches) == 1 {
			return mismatches(rt, &branches[0], path)
		}
	case n.Type == "array" && (kind == reflect.Slice || kind == reflect.Array):
		return mismatches(rt.Elem(), n.Items, path)
	case n.Type == "map" && kind == reflect.Map:
		return mismatches(rt.Elem(), n.Values, path)
	case n.Type == "record" && kind == reflect.Struct:
		return fieldMismatches(fieldsOf(rt), n.Fields, path)
	}
	return nil
}

func fieldMismatches(inStruct map[string]reflect.Type, inSchema []avro.SchemaField, path string) (problems []string) {
	for i := range inSchema {
		name := inSchema[i].Name
		if rt, ok := inStruct[name]; ok {
			problems = append(problems, mismatches(rt, &inSchema[i].Type, path+name+".")...)
		} else {
			problems = append(problems, fmt.Sprintf("the struct lacks the field %s%s: add one with the tag `avro:%q`", path, name, name))
		}
		delete(inStruct, name)
	}
	for _, name := range slices.Sorted(maps.Keys(inStruct)) {
		problems = append(problems, fmt.Sprintf("the schema lacks the field %s%s: add it, or tag the field `avro:\"-\"`", path, name))
	}
	return problems
}

// fieldsOf returns the fields of a struct by their Avro names, including those of inlined structs.
func fieldsOf(rt reflect.Type) map[string]reflect.Type {
	own, promoted := make(map[string]reflect.Type), make(map[string]reflect.Type)
	for f := range rt.Fields() {
		tag := strings.Split(f.Tag.Get("avro"), ",")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch {
		case tag[0] == "-", inner == rt && f.Anonymous:
		case inner.Kind() == reflect.Struct && (f.Anonymous && tag[0] == "" || slices.Contains(tag[1:], "inline")):
			maps.Copy(promoted, fieldsOf(inner))
		case f.IsExported():
			own[cmp.Or(tag[0], f.Name)] = f.Type
		}
	}
	maps.Copy(promoted, own)
	return promoted
}
