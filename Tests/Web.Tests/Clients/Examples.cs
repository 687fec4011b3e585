// The examples of docs/use/http.md, through the client that NSwag generates. GeneratedClientTests builds this.
using System.Text;
using Store;

using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
var store = new StoreClient(http) { BaseUrl = args[0] };

await store.PutKvKeyAsync("jobs/7", null, null, null, Bytes("open"));
using FileResponse read = await store.GetKvKeyAsync("jobs/7", null, null, null);
string tag = read.Headers["ETag"].Single();
Console.WriteLine($"read {await new StreamReader(read.Stream).ReadToEndAsync()}");
await store.HeadKvKeyAsync("jobs/7", null, tag, null);
await RefusedAsync(store.PutKvKeyAsync("jobs/7", 60, null, "*", Bytes("taken")));

await store.PutKvAsync(null, "am9icy8A/w==", null, null, null, Bytes("odd"));
PagedKeyRow page = await store.GetScanAsync("jobs/", null, null, null, null, null, null, null, null, false, null);
Console.WriteLine($"scan {string.Join(' ', page.Rows.Select(row => $"{row.Key ?? row.KeyBase64}={row.Value}"))}");
Console.WriteLine($"version {(tag == $"\"{page.Rows.Last().Version}\"" ? "matches" : "differs")}");
await store.DeleteKvAsync(null, "am9icy8A/w==", null, null);

var take = new TransactionBody
{
    Conditions = [new() { Key = "jobs/7", Value = "open" }],
    Writes = [new() { Key = "jobs/7", Value = "taken" }, new() { Key = "workers/me", Value = "7", Ttl = 60 }],
};
Console.WriteLine($"committed {(await store.PostTxnAsync(take)).Versions.Count}");
await RefusedAsync(store.PostTxnAsync(take));

using (FileResponse watch = await store.GetWatchAsync("jobs/", null, null, null, null, null, null))
{
    var events = new StreamReader(watch.Stream);
    string line;
    do line = await events.ReadLineAsync();
    while (!line.StartsWith("event"));
    Console.WriteLine(line);
}

Console.WriteLine($"split {(await store.PostActionsSplitAsync(true, null, new() { Key = "jobs/" })).Status}");
Console.WriteLine($"nodes {(await store.GetClusterAsync()).Nodes.Count(node => node.Health.DiskFreeBytes > 0)}");
Console.WriteLine($"groups {(await store.GetGroupsAsync(null, null, null, null, 2)).Rows.Count}");
Console.WriteLine($"slices of {(await store.GetActivityAsync(null, 1L << 40, true)).SliceMilliseconds}");
Console.WriteLine($"metrics {((await store.GetMetricsAsync()).Contains("raft_led_groups") ? "show" : "lack")}");

static MemoryStream Bytes(string text) => new(Encoding.UTF8.GetBytes(text));

static async Task RefusedAsync(Task call)
{
    try
    {
        await call;
    }
    catch (ApiException<Problem> failure)
    {
        Console.WriteLine($"{failure.StatusCode} {failure.Result.Code} {failure.Result.Outcome}");
    }
}
