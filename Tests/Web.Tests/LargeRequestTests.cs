using System.Diagnostics;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Web.Tests;

public sealed class LargeRequestTests(EmbeddedSite site) : IClassFixture<EmbeddedSite>
{
    private const string Busy = "503 Unavailable not-written";

    private static readonly string Large = new('x', 900_000);

    private static string EmptyWrites(int count) =>
        $$"""{"writes":[{{string.Join(',', Enumerable.Repeat("{}", count))}}]}""";

    [Fact]
    public void Writes_are_counted_before_they_become_objects()
    {
        Assert.Equal(Limits.Operations,
            Wire.Parse<TransactionBody>(Encoding.UTF8.GetBytes(EmptyWrites(Limits.Operations))).Writes!.Length);
        byte[] tooMany = Encoding.UTF8.GetBytes(EmptyWrites(2_500_000));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Contains("at most 10000", Assert.Throws<Refusal>(() => Wire.Parse<TransactionBody>(tooMany)).Message);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Fact]
    public async Task A_problem_does_not_repeat_a_long_body() =>
        Assert.InRange((await site.Api.SendAsync("POST /v1/txn", $$"""{"{{Large}}":1}""")).Bytes.Length, 100, 5000);

    [Fact]
    public async Task Without_memory_large_requests_wait_or_are_refused_and_small_ones_are_served()
    {
        var memory = new RequestMemory(1 << 20, mostWaiting: 1, new VirtualTime());
        await site.Cluster.Client.PutAsync("large", Large);
        await using WebServer server = await site.ServeAsync(site.Cluster.Client, memory: memory);
        using var api = new Api(server.Address);
        RequestMemory.Share all = await memory.TakeAsync(1 << 20, () => { }, alwaysWaits: false, default);
        Task<Answer> waiting = api.SendAsync("PUT /v1/kv/waited", Large);
        await Wait.UntilAsync(() => Task.FromResult(memory.Waiting == 1));

        foreach ((string request, object? body) in new (string, object?)[]
        {
            ("PUT /v1/kv/refused", Large), ("PUT /v1/kv/refused", WithoutLength(Large)),
            ("PUT /v1/state?type=a&key=b", Large), ("POST /v1/txn", EmptyWrites(20_000)),
            ("GET /v1/kv/large", null), ("GET /v1/scan?prefix=large", null),
        })
        {
            Answer refused = await api.SendAsync(request, body);
            Assert.Equal((request, Busy, "1"), (request, refused.Result, refused.Headers["Retry-After"]));
        }
        Assert.Null(await site.Cluster.Client.ReadAsync("refused"));
        Assert.Equal("204", (await api.SendAsync("PUT /v1/kv/small", WithoutLength("1"))).Result);
        Assert.Equal("1", (await api.SendAsync("GET /v1/kv/small")).Text);
        Assert.Equal("200", (await api.SendAsync("HEAD /v1/kv/large")).Result);

        all.Dispose();
        Assert.Equal("204", (await waiting).Result);
        Assert.Equal(Large, (await api.SendAsync("GET /v1/kv/waited")).Text);
        await Wait.UntilAsync(() => Task.FromResult(memory.HeldBytes == 0));

        static Stream WithoutLength(string text) =>
            PipeReader.Create(new MemoryStream(Encoding.UTF8.GetBytes(text))).AsStream();
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task Many_large_requests_at_once_do_not_exhaust_a_small_heap()
    {
        string directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
        int port = Ports.FreePort();
        ProcessStartInfo start = ProgramFiles.Command(
            ProgramFiles.Find("Embedded"), ["--data", Path.Combine(directory, "data"), "--http", $"{port}"]);
        start.Environment["DOTNET_GCHeapHardLimit"] = "0x10000000";
        File.WriteAllText(Path.Combine(directory, "log"), "");
        using (var embedded = ShellProcess.Start(start, Path.Combine(directory, "log")))
        {
            await embedded.SendAsync("wait");
            Assert.NotNull(await embedded.ReadLineAsync(Wait.Deadline));
            using var api = new Api($"http://127.0.0.1:{port}");
            string transaction = $$"""
                {"writes":[{{string.Join(',', "abcd".Select(key => $$"""{"key":"{{key}}","value":"{{Large}}"}"""))}}]}
                """;
            Exception? failure = await Record.ExceptionAsync(async () =>
            {
                await FloodAsync(api, 12, "POST /v1/txn", EmptyWrites(2_500_000), status: 400);
                await FloodAsync(api, 60, "POST /v1/txn", transaction, status: 200);
                await FloodAsync(api, 100, "GET /v1/scan", null, status: 200);
                await FloodAsync(api, 300, "GET /v1/kv/a", null, status: 200);
            });
            Assert.True(failure is null, $"{failure}\nThe program runs: {embedded.IsRunning}. Its log:\n{embedded.Errors}");
        }
        Assert.DoesNotContain("OutOfMemory", File.ReadAllText(Path.Combine(directory, "log")));
        Directory.Delete(directory, recursive: true);
    }

    /// <summary>On a busy machine a whole flood may time out, so this waits for one that gets the status.</summary>
    private static Task FloodAsync(Api api, int count, string request, string? json, int status)
    {
        byte[]? body = json is null ? null : Encoding.UTF8.GetBytes(json);
        return Wait.UntilAsync(async () =>
        {
            int[] statuses = await Task.WhenAll(Enumerable.Range(0, count).Select(async _ =>
            {
                try
                {
                    using HttpResponseMessage response = await api.OpenAsync(request, body is null
                        ? null
                        : new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } });
                    await response.Content.CopyToAsync(Stream.Null);
                    return (int)response.StatusCode;
                }
                catch (HttpRequestException closed) when (closed.InnerException
                    is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
                {
                    // The server closes the connection of a caller that is too slow, or one too many.
                    return 503;
                }
            }));
            Assert.Empty(statuses.Except([status, 503, 504]));
            return statuses.Contains(status);
        });
    }
}
