package config

import (
	"errors"
	"flag"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/internal/duration"
	"lockd/internal/textfile"
)

var (
	errBool = errors.New("write yes or no, true or false, on or off")
	errSize = errors.New("write a number of bytes, or a size such as 64MB, 64MiB or 1.5GB")
)

// WithBooleanWords returns flags in which each boolean flag also takes yes, no, on and off.
func WithBooleanWords(flags []cli.Flag) (changed []cli.Flag) {
	for _, f := range flags {
		if boolean, ok := f.(*cli.BoolFlag); ok {
			f = boolFlag{boolean}
		}
		changed = append(changed, f)
	}
	return changed
}

// A boolFlag takes the words of textfile.ParseBool.
type boolFlag struct{ *cli.BoolFlag }

func (f boolFlag) Apply(set *flag.FlagSet) error {
	return wrapValue(set, f.BoolFlag, func(v flag.Getter) flag.Value { return boolValue{v} })
}

type boolValue struct{ flag.Getter }

func (boolValue) IsBoolFlag() bool { return true }

func (v boolValue) Set(text string) error {
	value, ok := textfile.ParseBool(text)
	if !ok {
		return errBool
	}
	return v.Getter.Set(strconv.FormatBool(value))
}

// A sizeFlag is a number of bytes that may have a unit.
type sizeFlag struct{ *cli.Uint64Flag }

func (f sizeFlag) Apply(set *flag.FlagSet) error {
	return wrapValue(set, f.Uint64Flag, func(v flag.Getter) flag.Value { return sizeValue{v} })
}

type sizeValue struct{ flag.Getter }

func (v sizeValue) Set(text string) error {
	size, err := parseSize(text)
	if err != nil {
		return err
	}
	return v.Getter.Set(strconv.FormatUint(size, 10))
}

// durationFlag also accepts units that are spelled out, as in 30min.
type durationFlag struct{ *cli.DurationFlag }

func (f durationFlag) Apply(set *flag.FlagSet) error {
	return wrapValue(set, f.DurationFlag, func(v flag.Getter) flag.Value { return durationValue{v} })
}

type durationValue struct{ flag.Getter }

func (v durationValue) Set(text string) error {
	if d, ok := duration.Parse(text); ok {
		text = d.String()
	}
	return v.Getter.Set(text)
}

// wrapValue adds f to set, with a value that wrap has made of f's own.
func wrapValue(set *flag.FlagSet, f cli.Flag, wrap func(flag.Getter) flag.Value) error {
	if err := f.Apply(set); err != nil {
		return err
	}
	for _, name := range f.Names() {
		added := set.Lookup(name)
		added.Value = wrap(added.Value.(flag.Getter))
	}
	return nil
}

var sizePattern = regexp.MustCompile(`^(\d+(?:\.\d+)?|\.\d+)[\t\pZ]*(?:([kmgt])(i?)b?|b)$`)

// parseSize returns a number of bytes, rounded down. K, M, G and T are powers of 1000, and Ki, Mi, Gi
// and Ti powers of 1024, in any case and with or without B.
func parseSize(text string) (uint64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if size, err := strconv.ParseUint(text, 0, 64); err == nil {
		return size, nil
	}
	match := sizePattern.FindStringSubmatch(text)
	if match == nil {
		return 0, errSize
	}
	number, ok := new(big.Rat).SetString(match[1])
	if !ok {
		return 0, errSize
	}
	base := big.NewRat(1000, 1)
	if match[3] != "" {
		base = big.NewRat(1024, 1)
	}
	if prefix := match[2]; prefix != "" {
		for range strings.Index("kmgt", prefix) + 1 {
			number.Mul(number, base)
		}
	}
	size := new(big.Int).Quo(number.Num(), number.Denom())
	if !size.IsUint64() {
		return 0, errSize
	}
	return size.Uint64(), nil
}
