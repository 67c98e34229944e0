// This program uses the output of NSwag, which the test puts beside it. Its argument is the URL of a node.
using System;
using System.Linq;
using System.Net.Http;
using System.Threading.Tasks;
using Lockd;

var client = new Client(new HttpClient()) { BaseUrl = args[0] };
await UseReference("prod/db");
await UseKey("jobs");
await ListResources();
Console.WriteLine($"the leader is {(await client.StatusAsync()).Leader.Id}");

async Task UseReference(string name)
{
    var held = await client.AcquireLocksAsync(new LockAcquire { Ref = name, Run_id = "first", Ttl = "1m" });
    long token = held.Locks.First().Token;
    Console.WriteLine($"{held.Result} {held.Locks.First().Ref} with token {token}");

    var want = new LockWant { Ref = name, Mode = Mode.Shared };
    var second = new LockAcquire { Refs = [want], Run_id = "second", Ttl = "1m" };
    // NSwag derives a numbered class from Problem for each status.
    var refusal = await ThrownResponse<Response5>(client.AcquireLocksAsync(second));
    string holder = refusal.Conflicts.First().Holders.First().Run_id;
    Console.WriteLine($"refused: {refusal.Code.ToString().ToLower()} by {holder}");
    second.Wait = "1m";
    second.Poll = "0s";
    Queued queued = await ThrownResponse<Queued>(client.AcquireLocksAsync(second));
    Console.WriteLine($"{queued.Result} at position {queued.Position}");

    var kept = await client.KeepSessionAsync(held.Session, new Empty());
    var check = await client.CheckAsync(null, new Check { Ref = name, Token = token });
    Console.WriteLine($"lost {kept.Lost}, valid {check.Valid.ToString().ToLower()}");
    var state = await client.GetLockAsync(name, null, null, null);
    Console.WriteLine($"{state.Ref} has {state.Holders.Count} holder and {state.Waiters.Count} waiter");

    var released = await client.ReleaseLocksAsync(new LockRelease { Ref = name, Run_id = "first", Token = token });
    Console.WriteLine($"{released.Result} {released.Refs.First()}");
    Console.WriteLine($"the waiter has token {(await client.AcquireLocksAsync(second)).Locks.First().Token}");
}

async Task UseKey(string key)
{
    var open = new SessionOpen { Ttl = "1m", Client = new ClientInfo { Name = "generated" } };
    string session = (await client.OpenSessionAsync(open)).Id;
    var acquire = new KeyAcquire { Key = key, Run_id = "third", Limit = 2, Session = session, Seq = 1 };
    var held = await client.AcquireKeyAsync(acquire);
    Console.WriteLine($"{held.Result} the key {held.Key} in slot {held.Slot}");
    Console.WriteLine($"closing released {(await client.CloseSessionAsync(session)).Released}");
}

// Each condition alone matches two of the resources.
async Task ListResources()
{
    foreach (var (name, os, rack) in new[] { ("lab/a", "android", "3"), ("lab/b", "android", "4"), ("lab/c", "ios", "4") })
    {
        await client.SetResourceAsync(new ResourceSet { Ref = name, Labels = new Labels { ["os"] = os, ["rack"] = rack } });
    }
    var list = await client.ListResourcesAsync(null, ["os=android", "rack!=3"], null, null, null, null, null);
    foreach (var resource in list.Resources)
    {
        Console.WriteLine($"two conditions match {resource.Ref}");
    }
}

// NSwag returns only the response with status 200, and throws the others.
static async Task<T> ThrownResponse<T>(Task call)
{
    try
    {
        await call;
    }
    catch (ApiException<T> thrown)
    {
        return thrown.Result;
    }
    throw new InvalidOperationException("the lock was granted");
}
