package nats

import (
	"net/url"
	"strings"

	natsgo "github.com/nats-io/nats.go"

	"github.com/seambus/seambus/event"
)

// This file implements the binary mode of the CloudEvents NATS binding (version 1.0.3, section 3.1).
// Metadata always uses the prefix of the Kafka binding, so headers are translated on the wire.

const (
	metadataPrefix = "ce_"
	bindingPrefix  = "ce-"

	contentTypeHeader  = "content-type"
	bindingContentType = bindingPrefix + "datacontenttype"
)

// cutBindingPrefix returns the attribute name in a header of the binding, which ignores case.
func cutBindingPrefix(header string) (attribute string, ok bool) {
	if len(header) <= len(bindingPrefix) || !strings.EqualFold(header[:len(bindingPrefix)], bindingPrefix) {
		return "", false
	}
	return strings.ToLower(header[len(bindingPrefix):]), true
}

// bindingHeader returns the binding's header for a metadata name. It returns false unless the name
// is a valid CloudEvents attribute, because another name might not survive the round trip.
func bindingHeader(name string) (header string, ok bool) {
	attribute, ok := strings.CutPrefix(name, metadataPrefix)
	invalid := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	if !ok || attribute == "" || strings.ContainsFunc(attribute, invalid) {
		return "", false
	}
	header = bindingPrefix + attribute
	return header, header != bindingContentType
}

// readBinding adds the attributes of the binding to header under their metadata names. A header that
// already has such a name takes precedence. The headers of external producers are also kept, because
// a decoder may read them.
func readBinding(header natsgo.Header) {
	if _, native := header[event.MetaSpecVersion]; native {
		return
	}
	uuid := header.Get(uuidHeader)
	ours := uuid != "" && uuid == decodeValue(header.Get(bindingPrefix+"id"))
	attributes := make(map[string]string)
	for name, values := range header {
		attribute, ok := cutBindingPrefix(name)
		if !ok {
			continue
		}
		if ours {
			delete(header, name)
		}
		if name = metadataPrefix + attribute; bindingPrefix+attribute == bindingContentType {
			name = contentTypeHeader
		}
		attributes[name] = decodeValue(values[0])
	}
	for name, value := range attributes {
		if _, taken := header[name]; !taken {
			header[name] = []string{value}
		}
	}
}

// encodeValue percent-encodes spaces, double quotes, percent signs and all bytes outside printable ASCII.
func encodeValue(value string) string {
	const hex = "0123456789ABCDEF"
	encoded := make([]byte, 0, len(value))
	for _, c := range []byte(value) {
		if c <= ' ' || c > '~' || c == '"' || c == '%' {
			encoded = append(encoded, '%', hex[c>>4], hex[c&0xf])
		} else {
			encoded = append(encoded, c)
		}
	}
	return string(encoded)
}

// decodeValue removes the quotes that older clients write, and then one round of percent-encoding.
// A value with a stray percent sign is not decoded, because some clients do not encode at all.
func decodeValue(value string) string {
	if last := len(value) - 1; last > 0 && value[0] == '"' && value[last] == '"' {
		unquoted := make([]byte, 0, last)
		for i := 1; i < last; i++ {
			if value[i] == '\\' && i+1 < last {
				i++
			}
			unquoted = append(unquoted, value[i])
		}
		value = string(unquoted)
	}
	if decoded, err := url.PathUnescape(value); err == nil {
		return decoded
	}
	return value
}
