using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Sends the changes of a range of keys as server-sent events.</summary>
/// <param name="stopping">Ends all watches, which would otherwise hold up the server's stop.</param>
internal sealed class WatchRoute(Backend backend, CancellationToken stopping)
{
    private const string EventStream = "text/event-stream";

    /// <summary>A watch that fails within this time gets an error status, and no stream.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    /// <summary>Proxies close a connection that is silent for long.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    private static readonly Parameter Resume = new("Last-Event-ID", "Goes on after the event with this id.");

    private int _open;

    public Route Route => new("GET", "/v1/watch", Right.Read,
        "Sends the events start, put and delete, and failure before it ends with one.", ServeAsync)
    {
        Query = KeyQuery.RangeParameters,
        Headers = [Resume],
        Answer = EventStream,
    };

    private static string Format(Change change) =>
        $"id: {change.Token}\n" + Format(change.Kind.ToString().ToLowerInvariant(), change.Kind == ChangeKind.Start
            ? new KeyRow()
            : KeyRow.Of(change.Key, change.Kind == ChangeKind.Put ? change.Value : default(ReadOnlyMemory<byte>?),
                change.Version));

    private static string Format<T>(string name, T data) =>
        $"event: {name}\ndata: {JsonSerializer.Serialize(data, Wire.Json)}\n\n";

    private static async Task SendAsync(Call call, string text, CancellationToken token)
    {
        if (!call.Response.HasStarted)
        {
            call.Response.ContentType = EventStream;
            call.Response.Headers["X-Accel-Buffering"] = "no";
            call.Context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        }
        await call.Response.WriteAsync(text, token);
    }

    private async Task ServeAsync(Call call)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(call.Token, stopping);
        try
        {
            if (Interlocked.Increment(ref _open) > Limits.Watches)
                throw new Refusal(429, "TooManyWatches", $"This server has {Limits.Watches} open watches already.");
            await FollowAsync(call, running);
        }
        catch (OperationCanceledException) when (running.IsCancellationRequested)
        {
            // The caller has left, or the server stops. A caller goes on from its last id.
            if (!call.Response.HasStarted) throw new UnavailableException("The server is stopping.");
        }
        catch (Exception failure) when (call.Response.HasStarted && Problem.Of(failure) is { } problem)
        {
            await SendAsync(call, Format("failure", problem), call.Token);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    private async Task FollowAsync(Call call, CancellationTokenSource running)
    {
        WatchToken? from = (string?)call.Request.Headers[Resume.Name] is [_, ..] id ? WatchToken.Parse(id) : null;
        await using IAsyncEnumerator<Change> changes =
            backend.Keys.WatchAsync(KeyQuery.RangeOf(call), from, running.Token).GetAsyncEnumerator(running.Token);
        Task<bool> next = changes.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                await ((Task)next.WaitAsync(call.Response.HasStarted ? Pause : FirstPause))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                call.Admit();
                bool hasNext = next.IsCompleted;
                if (hasNext && !await next) return;
                if (hasNext) await call.ReserveAsync(changes.Current.Value.Length, alwaysWaits: true);
                await SendAsync(call, hasNext ? Format(changes.Current) : ":\n\n", running.Token);
                call.Release();
                if (HttpMethods.IsHead(call.Request.Method)) return;
                if (hasNext) next = changes.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // An enumerator cannot be disposed while it moves.
            await running.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
