package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"go.yaml.in/yaml/v4"
)

// setFromEnv sets each of the settings that has no value yet from its variable. An empty variable
// counts as not given.
func setFromEnv(c *cli.Context, settings, env []string) error {
	variables := make(map[string]string, len(env))
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		variables[name] = value
	}
	for _, flag := range settings {
		variable := "LOCKD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
		if err := setFlag(c, flag, variables[variable]); err != nil {
			return fmt.Errorf("%s: %w", variable, err)
		}
	}
	return nil
}

// setFromFile sets each of the settings that has no value yet from the YAML file at path. A list of
// values is joined with commas.
func setFromFile(c *cli.Context, settings []string, path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("--config: %w", err)
	}
	var values map[string]yaml.Node
	if err := yaml.Unmarshal(text, &values); err != nil {
		return fmt.Errorf("--config: %s: %w", path, err)
	}
	known := slices.DeleteFunc(slices.Clone(settings), func(name string) bool { return name == "config" })
	for _, key := range slices.Sorted(maps.Keys(values)) {
		node := values[key]
		value, err := textOf(&node)
		if err == nil && !slices.Contains(known, key) {
			err = fmt.Errorf("unknown key %q: the keys are %s", key, strings.Join(known, ", "))
		}
		if err == nil {
			err = setFlag(c, key, value)
		}
		if err != nil {
			return fmt.Errorf("--config: %s:%d: %w", path, node.Line, err)
		}
	}
	return nil
}

func setFlag(c *cli.Context, name, value string) error {
	if value == "" || c.IsSet(name) {
		return nil
	}
	if err := c.Set(name, value); err != nil {
		return fmt.Errorf("%q is no value for --%s: %w", value, name, err)
	}
	return nil
}

func textOf(node *yaml.Node) (string, error) {
	errNested := errors.New("expected one value or a list of values")
	switch node.Kind {
	case yaml.ScalarNode:
		if node.Tag == "!!null" {
			return "", nil
		}
		return node.Value, nil
	case yaml.SequenceNode:
		var parts []string
		for _, item := range node.Content {
			if item.Kind != yaml.ScalarNode {
				return "", errNested
			}
			parts = append(parts, item.Value)
		}
		return strings.Join(parts, ","), nil
	}
	return "", errNested
}
