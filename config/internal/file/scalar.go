package file

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

var days = regexp.MustCompile(`^(\d{1,5})d(.*)$`)

// duration parses a duration with Go's units. It may begin with days, for example 7d.
func duration(text string) (time.Duration, error) {
	want := errors.New("is not a duration: write a number with its unit, as in 30s, 168h or 7d")
	if text == "0" {
		return 0, nil
	}
	var sum time.Duration
	if m := days.FindStringSubmatch(text); m != nil {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			return 0, want
		}
		sum, text = time.Duration(n)*24*time.Hour, m[2]
		if text == "" {
			return sum, nil
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil || d > 0 && sum > math.MaxInt64-d {
		return 0, want
	}
	return sum + d, nil
}

var sizes = map[string]int64{
	"B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30,
}

var sizePattern = regexp.MustCompile(`^(\d{1,12}) ?([A-Za-z]+)$`)

// Size parses a number of bytes with its unit.
func Size(text string) (int64, error) {
	m := sizePattern.FindStringSubmatch(text)
	if m == nil || sizes[m[2]] == 0 {
		return 0, errors.New("is not a size: write a number with its unit, as in 512KiB or 1MB")
	}
	n, err := strconv.ParseInt(m[1], 10, 64)
	if err != nil || n > math.MaxInt64/sizes[m[2]] {
		return 0, errors.New("is too large a size")
	}
	return n * sizes[m[2]], nil
}

// number parses a numeric setting with its unit, if it has one.
func number(text string, f field) (int64, error) {
	switch {
	case base(f.typ) == durationType:
		d, err := duration(text)
		return int64(d), err
	case f.is("size"):
		return Size(text)
	default:
		return wholeNumber(text)
	}
}

// resolve returns what the YAML library makes of one value. The text is not parsed, so quotes, braces and
// comments have no meaning in it.
func resolve[T bool | float64](text string) (value T, ok bool) {
	var found *T // stays nil for null
	if err := (&yaml.Node{Kind: yaml.ScalarNode, Value: text}).Decode(&found); err != nil || found == nil {
		return value, false
	}
	return *found, true
}

// float parses a finite number. Digits are decimal, although the library takes 010 for 8.
func float(text string) (float64, bool) {
	x, err := strconv.ParseFloat(text, 64)
	ok := err == nil
	if !ok {
		x, ok = resolve[float64](text)
	}
	return x, ok && !math.IsNaN(x) && !math.IsInf(x, 0)
}

// wholeNumber also accepts a float without a fraction, because Helm writes a million as 1e+06.
func wholeNumber(text string) (int64, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	const maxExact = 1 << 53
	if x, ok := float(text); ok && x == math.Trunc(x) && math.Abs(x) < maxExact {
		return int64(x), nil
	}
	return 0, errors.New("is not a whole number: write one in digits")
}

// bounded returns an error if n is outside the limits of the field.
func bounded(n int64, f field) error {
	for _, bound := range []struct {
		text string
		sign int
	}{{f.min, -1}, {f.max, 1}} {
		if bound.text == "" {
			continue
		}
		limit, err := number(bound.text, f)
		if err != nil {
			return fmt.Errorf("cannot be checked: the bound %q of its field is wrong", bound.text)
		}
		if bound.sign < 0 && n < limit {
			return fmt.Errorf("is too small: write at least %s", bound.text)
		}
		if bound.sign > 0 && n > limit {
			return fmt.Errorf("is too large: write at most %s", bound.text)
		}
	}
	return nil
}

// setScalar parses text and stores the result in v.
func setScalar(v reflect.Value, text string, f field) error {
	switch v.Kind() { //nolint:exhaustive // the default is an error
	case reflect.String:
		if len(f.enum) > 0 && !slices.Contains(f.enum, text) {
			return fmt.Errorf("is not allowed: write %s", strings.Join(f.enum, " or "))
		}
		v.SetString(text)
	case reflect.Bool:
		on, ok := resolve[bool](text)
		if !ok {
			return errors.New("is not a boolean: write true or false")
		}
		v.SetBool(on)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, err := number(text, f)
		if err == nil {
			err = bounded(n, f)
		}
		if err == nil && v.OverflowInt(n) {
			err = errors.New("is too large")
		}
		if err != nil {
			return err
		}
		v.SetInt(n)
	case reflect.Float64:
		x, ok := float(text)
		if !ok {
			return errors.New("is not a number: write one in digits")
		}
		if least, err := strconv.ParseFloat(f.min, 64); err == nil && x < least {
			return fmt.Errorf("is too small: write at least %s", f.min)
		}
		v.SetFloat(x)
	default:
		return fmt.Errorf("cannot be set: its field is of type %s", v.Type())
	}
	return nil
}
