using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps a silo from using another provider whose data has begun to move into the store, and from using the store for
/// reminders or subscriptions that have not moved. Also records which providers have their data elsewhere.
/// </summary>
internal sealed partial class OtherProviderGuard(
    IServiceProvider services, OtherProviders others, SubscriptionStorages subscriptions, ILogger<OtherProviderGuard> logger)
    : Job("other-providers", TimeSpan.FromSeconds(1))
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    private volatile bool _isChecked;

    public override bool IsNeeded =>
        others.HasOwnReminders || subscriptions.MayLackOne || Others.Any() || others.BeginningEmpty is not [];

    private IEnumerable<string> Others => others.HasReminders ? [.. others.Storages, ElsewhereRow.Reminders] : others.Storages;

    private IKeyValueStore Store => services.GetStore();

    private string Service => services.GetCluster().ServiceId;

    /// <summary>Runs once the store serves, before the application starts.</summary>
    public async Task CheckStartAsync(CancellationToken token)
    {
        try
        {
            if (await FindRefusalAsync(token) is { } refusal) throw new OrleansConfigurationException(refusal);
            _isChecked = true;
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }
    }

    public override async Task RunAsync(CancellationToken token)
    {
        if (services.GetRequiredService<LateFormation>().IsAwaited) throw new JobWaitsException("The store has not formed yet.");
        // Not every start waits for the store. No move can begin later, because this silo does not take part.
        if (!_isChecked && await FindRefusalAsync(token) is { } refusal)
        {
            LogStops(logger, refusal);
            Environment.ExitCode = 1;
            services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        }
        else
        {
            foreach (string name in Others) await others.RowOf(name).WriteAsync(Store, token);
            foreach (string name in others.BeginningEmpty.Except(Others))
            {
                if (!await others.RowOf(name).IsUnmovedAsync(Store, token)) continue;
                LogLeftBehind(logger, name);
                await Store.DeleteAsync(others.RowOf(name).Key, default, token);
            }
        }
        HasEnded = true;
    }

    private MoveRows RowsOf(string name) => new(Store, services.GetService<RecordStore>() ?? new RecordStore(Store),
        new MoveKeys(ProviderKeys.Part(Service), ProviderKeys.Part(name)));

    private async Task<string?> FindRefusalAsync(CancellationToken token)
    {
        if ((await FindMissingRemindersAsync(token) ?? await subscriptions.FindRefusalAsync(token)) is { } missing) return missing;
        foreach (string name in others.Storages)
        {
            if (await RefuseAsync(name, RowsOf(name).Keys.MovesStates, $"states of the grain storage '{name}'", token)
                is { } refusal) return refusal;
        }
        return others.HasReminders ? await RefuseAsync(Default, RowsOf(Default).Keys.MovesReminders, "reminders", token) : null;
    }

    private async Task<string?> FindMissingRemindersAsync(CancellationToken token)
    {
        if (!others.HasOwnReminders) return null;
        MoveRows move = RowsOf(Default);
        if (await move.HasAsync(move.Keys.MovesReminders, token) && await move.ReadStageAsync(token) != MoveStage.Finished)
        {
            return "The move of the reminders into the store has not finished, so some may be missing. Start the silos with "
                + "the old provider and MoveIntoOrleansRaft again, and finish it.";
        }
        return await others.LeavesBehindAsync(ElsewhereRow.Reminders, token)
            ? "This silo keeps reminders in the store, but they are in another provider and have not moved. Start the silos "
                + "with that provider, and add MoveIntoOrleansRaft() after it. "
                + OtherProviders.HowToBeginEmpty(ElsewhereRow.Reminders)
            : null;
    }

    private async Task<string?> RefuseAsync(string name, byte[] part, string what, CancellationToken token)
    {
        MoveRows move = RowsOf(name);
        if (await move.ReadStageAsync(token) is null or MoveStage.Prepared || !await move.HasAsync(part, token)
            || await move.HasAsync(move.Keys.Mirrors, token) || await move.HasAsync(move.Keys.Partial, token)) return null;
        // The silo is active already, so a grain may have written to the provider.
        await move.NoteOutsidersAsync(services.GetRequiredService<ILocalSiloDetails>().Name, token);
        return $"The {what} are written to the store since their move began, but this silo has only the old provider. It "
            + $"would serve old data, and lose its writes. Add MoveIntoOrleansRaft(\"{name}\") after that provider. To go "
            + $"back to the provider, deploy MoveOutOfOrleansRaft(\"{name}\") instead, and copy out. If this silo never uses "
            + "the provider, call GrainStateMove.BeginAsync on one that has the move.";
    }

    [LoggerMessage(563, LogLevel.Critical, "This silo stops. {Reason}")]
    private static partial void LogStops(ILogger logger, string reason);

    [LoggerMessage(565, LogLevel.Warning,
        "The data of '{Name}' stays behind in another provider, because the setting BeginEmpty names it.")]
    private static partial void LogLeftBehind(ILogger logger, string name);

    [LoggerMessage(564, LogLevel.Information, "This silo starts without checking its providers against the moves. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
