using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Makes the one span that a call of the store adds to its caller's trace, by OpenTelemetry's conventions. Without a
/// listener it allocates nothing.
/// </summary>
/// <remarks>Use it as <c>EndWith(Start(...), CallAsync())</c>. The call must not throw before it has a task.</remarks>
internal static class StoreSpans
{
    /// <summary>The value of <c>db.system.name</c> and <c>messaging.system</c>.</summary>
    public const string SystemName = "orleans.raft";

    public static ActivitySource Source { get; } = new(StoreTelemetry.Name);

    /// <summary>
    /// Whether a key-value call gets a span. The providers and their background jobs make such calls too, so a call
    /// gets none inside another span of the store, or outside a trace.
    /// </summary>
    public static bool IsInTrace =>
        Source.HasListeners() && Activity.Current is { IsStopped: false } caller && caller.Source.Name != Source.Name;

    public static Activity? StartInTrace(string operation) => IsInTrace ? Start(operation, collection: null) : null;

    public static Activity? Start(string operation, string? collection)
    {
        Activity? span =
            Source.StartActivity(collection is null ? operation : $"{operation} {collection}", ActivityKind.Client);
        return span?.SetTag("db.system.name", SystemName).SetTag("db.operation.name", operation)
            .SetTag("db.collection.name", collection);
    }

    /// <summary>Ends the span when the call ends. The caller's own span is current again on return.</summary>
    public static Task EndWith(Activity? span, Task call)
    {
        if (span is null) return call;
        Activity.Current = span.Parent is { IsStopped: false } caller ? caller : null;
        return FollowAsync(span, call);
    }

    /// <inheritdoc cref="EndWith(Activity?, Task)"/>
    public static Task<T> EndWith<T>(Activity? span, Task<T> call) =>
        span is null ? call : ResultAsync(EndWith(span, (Task)call), call);

    /// <summary>Gives each enumeration one span, from its first row until it ends.</summary>
    public static async IAsyncEnumerable<T> Around<T>(
        Func<Activity?> start, IAsyncEnumerable<T> rows, [EnumeratorCancellation] CancellationToken token = default)
    {
        using Activity? span = start();
        await using IAsyncEnumerator<T> cursor = rows.GetAsyncEnumerator(token);
        for (long count = 0; ; count++)
        {
            // An iterator resumes in its consumer's context.
            if (span is not null) Activity.Current = span;
            bool hasRow;
            try
            {
                hasRow = await cursor.MoveNextAsync();
            }
            catch (Exception failure)
            {
                NoteFailure(span, failure);
                throw;
            }
            span?.SetTag("db.response.returned_rows", hasRow ? count + 1 : count);
            if (!hasRow) yield break;
            yield return cursor.Current;
        }
    }

    private static async Task FollowAsync(Activity span, Task call)
    {
        try
        {
            await call;
        }
        catch (Exception failure)
        {
            NoteFailure(span, failure);
            throw;
        }
        finally
        {
            span.Dispose();
        }
    }

    private static async Task<T> ResultAsync<T>(Task ended, Task<T> call)
    {
        await ended;
        return await call;
    }

    /// <summary>The message is left out, because it can quote keys and values.</summary>
    private static void NoteFailure(Activity? span, Exception failure) => span?.SetStatus(ActivityStatusCode.Error)
        .SetTag("error.type", (failure as KeyValueException)?.Code ?? failure.GetType().FullName);
}
