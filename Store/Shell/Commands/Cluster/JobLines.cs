using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Shows the background jobs in <c>status</c>.</summary>
internal static class JobLines
{
    /// <summary>One line for each job: its latest success on any silo, and the error that matters most.</summary>
    public static IEnumerable<string> Of(ClusterStatus status) =>
        from job in status.Jobs
        group job by job.Name into silos
        orderby silos.Key
        let worst = silos.MaxBy(job => (job.IsFailing, job.LastErrorAt))!
        let state = worst.IsFailing ? "failing" : silos.All(job => job.LastSuccess is null) ? "waiting" : "ok"
        select $"job {Fields.Of(silos.Key)} state={state} "
            + $"last_success={Format(silos.Max(job => job.LastSuccess))}" + (worst.LastError is null ? ""
                : $" last_error_at={Format(worst.LastErrorAt)} silo={Fields.Of(worst.Silo)} "
                + $"last_error={Fields.Of(worst.LastError)}");

    public static void AddTo(JsonResult json, ClusterStatus status) => json.List("jobs", status.Jobs, job => json
        .Text("name", job.Name).Text("silo", job.Silo).Flag("failing", job.IsFailing).Time("lastSuccess", job.LastSuccess)
        .Time("lastErrorAt", job.LastErrorAt).Text("lastError", job.LastError));

    private static string? Format(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);
}
