using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Ends an application's start with one line: that the silo serves, whom, and where its data is.</summary>
internal sealed partial class StartReport(ServingHost serving, SiloSecurity security, Late<SiloFolder> folder,
    IHostApplicationLifetime lifetime, ILogger<StartReport> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    private string Callers => security switch
    {
        { WhyOpen: { } why } => $"It serves everybody: {why}.",
        { IsEncrypted: true } => "It is closed, and its traffic is encrypted.",
        _ when LocalAccounts.AreKnown => "It listens only on loopback, for this account and root.",
        _ => "It listens only on loopback, for every account of this machine.",
    };

    private string Data => serving.Formation is not null ? $" Its data is in {folder.Value.Root}."
        : serving.StoresData ? ""
        : " It stores no data.";

    public void Participate(ISiloLifecycle lifecycle) => lifetime.ApplicationStarted.Register(() => _ = ReportAsync());

    /// <summary>A silo that has started during an outage, or as a standby, serves only later.</summary>
    private async Task ReportAsync()
    {
        Task serves = serving.Driver.UntilAsync(
            state => state is { Phase: ServingPhase.Serving, HasLeaders: true }, lifetime.ApplicationStopping);
        await serves.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!serves.IsCompletedSuccessfully || !logger.IsEnabled(LogLevel.Information)) return;
        (string callers, string data) = (Callers, Data);
        LogServes(logger, serving.Name, callers, data);
    }

    [LoggerMessage(568, LogLevel.Information, "The silo {Name} is serving. {Callers}{Data}")]
    private static partial void LogServes(ILogger logger, string name, string callers, string data);
}
