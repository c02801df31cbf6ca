package file

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/seambus/seambus/internal/safetext/input"
)

// reference matches a reference to a value outside the file, ${env:NAME} or ${file:/path}. It also
// matches $${, which stands for a plain ${.
var reference = regexp.MustCompile(`\$\$\{|\$\{[^{}]*\}|\$\{`)

// Resolver resolves references. It remembers their values, to remove them from error texts.
type Resolver struct {
	Env     map[string]string
	Files   bool // whether a file was read
	secrets []string
}

// expand returns text with its references resolved, and whether it had any.
func (r *Resolver) expand(text string) (value string, referred bool, err error) {
	if !strings.Contains(text, "${") {
		return text, false, nil
	}
	var errs []error
	value = reference.ReplaceAllStringFunc(text, func(ref string) string {
		if ref == "$${" {
			return "${"
		}
		referred = true
		v, err := r.follow(ref)
		errs = append(errs, err)
		r.remember(v)
		return v
	})
	return value, referred, errors.Join(errs...)
}

// remember notes a value for Scrub, unless it is so short that it would hide parts of words.
func (r *Resolver) remember(value string) {
	if len(value) > 3 {
		r.Hide(value)
	}
}

// Hide notes a secret for Scrub.
func (r *Resolver) Hide(secret string) {
	if secret != "" {
		r.secrets = append(r.secrets, secret)
	}
}

// peek resolves the references in a text that is not a secret, so errors may still show its value.
func (r *Resolver) peek(text string) (string, error) {
	value, _, err := (&Resolver{Env: r.Env}).expand(text)
	return value, err
}

// literal returns the text that expands to value.
func literal(value string) string { return strings.ReplaceAll(value, "${", "$${") }

// onlyReferences reports whether text consists only of references.
func onlyReferences(text string) bool {
	return text != "" && !strings.Contains(text, "$${") && reference.ReplaceAllString(text, "") == ""
}

var errUnknownSource = errors.New("which is neither env nor file: write ${env:NAME} or ${file:/path}")

func (r *Resolver) follow(ref string) (string, error) {
	from, name, ok := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(ref, "${"), "}"), ":")
	if !ok || name == "" || !strings.HasSuffix(ref, "}") {
		return "", errors.New("has an incomplete reference: write ${env:NAME} or ${file:/path}; if the text is not a reference, escape it by doubling the dollar sign")
	}
	switch from {
	case "env":
		if v := r.Env[name]; v != "" {
			return v, nil
		}
		if variable, _, hasDefault := strings.Cut(name, ":"); hasDefault { // the default may be a secret
			return "", fmt.Errorf("specifies a shell-style default for the environment variable %s, which "+
				"is not supported: write ${env:%[1]s}, and set the variable", variable)
		}
		return "", fmt.Errorf("%w the environment variable %s, which is not set: set it", input.ErrReference, name)
	case "file":
		r.Files = true
		return readSecret(name)
	default:
		return "", fmt.Errorf("%w %s, %w", input.ErrReference, Shown(from), errUnknownSource)
	}
}

const maxSecretBytes = 64 << 10

// readSecret reads a file without the newline that editors add at the end.
func readSecret(name string) (string, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w a file: %w", input.ErrReference, err)
	case !info.Mode().IsRegular() || info.Size() > maxSecretBytes:
		return "", fmt.Errorf("%w %s, which is not a regular file of up to 64 KiB", input.ErrReference, name)
	}
	text, err := input.ReadFile(name, maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("%w a file: %w", input.ErrReference, err)
	}
	v := strings.TrimRight(string(text), "\r\n")
	if v == "" {
		return "", fmt.Errorf("%w %s, which is empty", input.ErrReference, name)
	}
	return v, nil
}

// Scrub removes the values of references from text.
func (r *Resolver) Scrub(text string) string {
	for _, s := range r.secrets {
		text = strings.ReplaceAll(text, s, "(hidden)")
	}
	return text
}
