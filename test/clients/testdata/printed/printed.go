// Prints the objects of the Go client. printed_test.go describes the arguments.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"time"

	"lockd/api"
	"lockd/client"
)

var showsAll = os.Args[2] == "all"

func show(values ...any) {
	if !showsAll {
		return
	}
	for _, value := range values {
		showWithoutJSON(value)
		text, err := json.Marshal(value)
		fmt.Println(string(text), err)
	}
}

// showWithoutJSON is for the types whose JSON must contain a secret.
func showWithoutJSON(values ...any) {
	for _, value := range values {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
			fmt.Printf(verb+"\n", value)
		}
		slog.New(slog.NewTextHandler(os.Stdout, nil)).Info("text", "value", value)
		slog.New(slog.NewJSONHandler(os.Stdout, nil)).Info("JSON", "value", value)
	}
}

// showMessages returns the error of a call that makes a secret. Those secrets have no marker, but a known form.
func showMessages(ctx context.Context, c *client.Client) error {
	if !showsAll {
		return nil
	}
	made, err := c.UserAdd(ctx, fmt.Sprint("user", os.Getpid()))
	if err != nil {
		return err
	}
	secret := made.Token
	showWithoutJSON(made, *made, api.UserAdd{Token: secret}, api.UserRotate{Token: secret},
		api.Login{Token: secret, Code: secret}, api.LoginLink{URL: "https://locks/#" + secret},
		api.SignedIn{PageKey: secret}, api.Invitation{Command: "sudo lockd join locks:7411 " + secret})
	return nil
}

func run(ctx context.Context) error {
	config := client.ConfigFromEnv()
	show(config, &config, struct{ Nested client.Config }{config})
	c, err := client.New(config)
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	guard, err := c.Lock(ctx, "free", client.Shared())
	show(c)
	if err != nil {
		return err
	}
	show(guard, guard.Context())
	if err := showMessages(ctx, c); err != nil {
		return err
	}
	_, err = c.TryLock(ctx, os.Args[1])
	return err
}

func main() {
	limit, _ := time.ParseDuration(os.Args[3] + "s") // the test passes a number
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err := run(ctx)
	show(err)
	panic(err)
}
