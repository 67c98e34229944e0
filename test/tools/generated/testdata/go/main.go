// This program uses the output of oapi-codegen, which the test puts beside it. Its argument is the URL of a node.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
)

// Programs may use these names, which depend on how openapi.yaml words a schema.
var (
	_ = LockAcquire.AsLockAcquire0
	_ = Check.AsCheck1
)

func main() {
	client, err := NewClientWithResponses(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	useReference(ctx, client)
	useKey(ctx, client)
	listResources(ctx, client)
	fmt.Println("the leader is", must(client.StatusWithResponse(ctx)).JSON200.Leader.Id)
}

func useReference(ctx context.Context, client *ClientWithResponses) {
	ref := "prod/db"
	held := must(client.AcquireLocksWithResponse(ctx, LockAcquire{Ref: &ref, RunId: new("first"), Ttl: new("1m")})).JSON200
	var token int64 = held.Locks[0].Token
	fmt.Println(held.Result, held.Locks[0].Ref, "with token", token)

	second := LockAcquire{Refs: &[]LockWant{{Ref: ref, Mode: new(Shared)}}, RunId: new("second"), Ttl: new("1m")}
	var refusal *Problem = must(client.AcquireLocksWithResponse(ctx, second)).ApplicationproblemJSON409
	fmt.Println("refused:", refusal.Code, "by", *(*refusal.Conflicts)[0].Holders[0].RunId)
	second.Wait, second.Poll = new("1m"), new("0s")
	queued := must(client.AcquireLocksWithResponse(ctx, second)).JSON202
	fmt.Println(queued.Result, "at position", queued.Position)

	kept := must(client.KeepSessionWithResponse(ctx, *held.Session, Empty{})).JSON200
	checked := must(client.CheckWithResponse(ctx, nil, Check{Ref: &ref, Token: token})).JSON200
	fmt.Printf("lost %d, valid %t\n", kept.Lost, checked.Valid)
	lock := must(client.GetLockWithResponse(ctx, ref, nil)).JSON200
	fmt.Println(lock.Ref, "has", len(lock.Holders), "holder and", len(lock.Waiters), "waiter")

	release := LockRelease{Ref: &ref, RunId: "first", Token: &token}
	released := must(client.ReleaseLocksWithResponse(ctx, release)).JSON200
	fmt.Println(released.Result, released.Refs[0])
	fmt.Println("the waiter has token", must(client.AcquireLocksWithResponse(ctx, second)).JSON200.Locks[0].Token)
}

func useKey(ctx context.Context, client *ClientWithResponses) {
	open := SessionOpen{Ttl: "1m", Client: &ClientInfo{Name: new("generated")}}
	session := must(client.OpenSessionWithResponse(ctx, open)).JSON201.Id
	acquire := KeyAcquire{Key: "jobs", RunId: new("third"), Limit: new(2), Session: &session, Seq: new(int64(1))}
	held := must(client.AcquireKeyWithResponse(ctx, acquire)).JSON200
	fmt.Println(held.Result, "the key", held.Key, "in slot", held.Slot)
	fmt.Println("closing released", must(client.CloseSessionWithResponse(ctx, session)).JSON200.Released)
}

// Each condition alone matches two of the resources.
func listResources(ctx context.Context, client *ClientWithResponses) {
	for ref, labels := range map[string]Labels{
		"lab/a": {"os": "android", "rack": "3"},
		"lab/b": {"os": "android", "rack": "4"},
		"lab/c": {"os": "ios", "rack": "4"},
	} {
		must(client.SetResourceWithResponse(ctx, ResourceSet{Ref: ref, Labels: &labels}))
	}
	query := &ListResourcesParams{Where: &[]string{"os=android", "rack!=3"}}
	for _, resource := range must(client.ListResourcesWithResponse(ctx, query)).JSON200.Resources {
		fmt.Println("two conditions match", resource.Ref)
	}
}

// must also logs the status, which explains a later nil pointer.
func must[R interface{ Status() string }](response R, err error) R {
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%T: %s", response, response.Status())
	return response
}
