using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists the histories and feeds of all classes of states.</summary>
internal static class RecordersRoute
{
    public static Route Route => Route.Get("/v1/recorders", "Lists the histories and feeds of states.", async call =>
        new Paged<RecorderRow>(await new HistoryOperations(call, call.Token).ListRecordersAsync()
            .Select(one => RowOf(one.Service, one.Recorder)).ToListAsync(call.Token)));

    private static RecorderRow RowOf(string service, Recorder recorder) =>
        new(recorder.Feed is null ? "history" : "feed", recorder.Class, StateRow.NameOf(service),
            [.. recorder.Kinds.Select(kind => StateRow.Of(StateKind.Parse(kind.Prefix)))])
        {
            KeepSeconds = recorder.Feed is null ? recorder.Keep.TotalSeconds : null,
            Provider = recorder.Feed?.Provider,
            Namespace = recorder.Feed?.Namespace,
            SendingExisting = recorder.Feed is null ? null : recorder.Kinds.Any(kind => kind.SentThrough is not null),
        };

    /// <param name="Kind"><c>history</c> or <c>feed</c>.</param>
    /// <param name="Kinds">The grain types and state names that it covers.</param>
    private sealed record RecorderRow(string Kind, string Class, string Service, StateRow[] Kinds)
    {
        public double? KeepSeconds { get; init; }

        /// <summary>A feed's stream provider.</summary>
        public string? Provider { get; init; }

        public string? Namespace { get; init; }

        public bool? SendingExisting { get; init; }
    }
}
