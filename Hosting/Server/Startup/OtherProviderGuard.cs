using Microsoft.Extensions.Logging;
using Orleans.Providers;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps a silo from using another provider whose data has begun to move into the store, and from using the store for
/// data that has not moved. Also records which providers have their data elsewhere, and runs the
/// <see cref="RenameCheck"/> before any grain reads a state.
/// </summary>
internal sealed partial class OtherProviderGuard(OtherProviders others, UnmovableProviders unmovable,
    SubscriptionStorages subscriptions, Late<RenameCheck> renames, Late<SiloStates> states,
    Late<ILocalSiloDetails> silo, Late<ServingDriver> serving, Late<ServingHost> host,
    ILogger<OtherProviderGuard> logger)
    : Job("other-providers", TimeSpan.FromSeconds(1)), ISiloVerdict
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    private volatile bool _isChecked;

    public override bool IsNeeded => Renames is not null
        || others.All is not [] || unmovable.MayHaveAny || subscriptions.MayLackOne || others.BeginningEmpty is not [];

    /// <summary>Null if the silo has none of the store's providers.</summary>
    private RenameCheck? Renames => renames.OrNull;

    private string SiloName => silo.Value.Name;

    private ServingDriver Serving => serving.Value;

    private MoveGuard Guard => field ??= others.NewGuard();

    /// <summary>Runs once the store serves, before the application starts.</summary>
    /// <exception cref="OrleansConfigurationException">The silo is refused.</exception>
    public async Task CheckStartAsync(CancellationToken token)
    {
        try
        {
            if (await CheckAsync(token) is { } refusal) throw refusal;
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }
    }

    public async ValueTask RequireAcceptedAsync(CancellationToken token)
    {
        if (_isChecked) return;
        if (IsNeeded && await FindRefusalAsync(token) is { } refusal) throw new InvalidOperationException(refusal);
        _isChecked = true;
    }

    public override async Task RunAsync(CancellationToken token)
    {
        if (Serving.State.AwaitsStore) throw new JobWaitsException("The store has not formed yet.");
        // The start reports this check's refusal together with those of the other checks.
        if (Serving.State.Phase == ServingPhase.CheckingProviders) return;

        // The check at the start may have timed out, so it is repeated here.
        // No migration can begin later, because this silo does not take part.
        if (!_isChecked && await CheckAsync(token) is { } refusal)
        {
            Serving.Report(new Observation.Failed(refusal));
            await host.Value.StopRequest;
        }
        else
        {
            await RecordAsync(token);
        }
        HasEnded = true;
    }

    /// <returns>Null if the silo may serve.</returns>
    private async Task<OrleansConfigurationException?> CheckAsync(CancellationToken token)
    {
        if (await FindRefusalAsync(token) is { } refusal)
        {
            LogStops(logger, refusal);
            return new(refusal);
        }
        _isChecked = true;
        return null;
    }

    private static string Explain(SiloProvider provider, ProviderRefusal refusal)
    {
        (string storage, string what) = provider.Name == ElsewhereRow.Reminders
            ? (Default, "reminders")
            : (provider.Name, $"states of the grain storage '{provider.Name}'");
        return refusal switch
        {
            ProviderRefusal.MoveHasBegun =>
                $"The {what} are written to the store since their migration began, but this silo has only the old "
                + $"provider. It would serve old data, and lose its writes. Add MoveIntoOrleansRaft(\"{storage}\") "
                + "after that provider. To go "
                + $"back to the provider, deploy MoveOutOfOrleansRaft(\"{storage}\") instead, and copy out. If this silo never "
                + "uses the provider, call GrainStateMove.BeginAsync on one that has the migration.",
            ProviderRefusal.MoveIsUnfinished =>
                "The migration of the reminders into the store has not finished, so some may be missing. Start the silos with "
                + "the old provider and MoveIntoOrleansRaft again, and finish it.",
            _ when provider.Use == ProviderUse.Moving =>
                $"The {what} are in another provider, but the migration of the grain storage '{storage}' has finished "
                + "without them, and cannot begin again. Keep that provider, and add it without a migration, or after "
                + "the migration's call. " + OtherProviders.HowToBeginEmpty(provider.Name),
            _ => "This silo keeps reminders in the store, but they are in another provider and have not been "
                + "migrated. Start the silos with that provider, and add MoveIntoOrleansRaft() after it. "
                + OtherProviders.HowToBeginEmpty(provider.Name),
        };
    }

    private async Task RecordAsync(CancellationToken token)
    {
        await Guard.RecordAsync([.. others.All, .. unmovable.All], name => LogLeftBehind(logger, name), token);
        if (others.BeginningEmpty is []) return;
        foreach (SiloProvider own in unmovable.All.Where(provider => provider.Use == ProviderUse.Own
            && !provider.Name.StartsWith(ElsewhereRow.Journals, StringComparison.Ordinal)))
        {
            foreach (string storage in await MovedStates.ListStoragesAsync(states.Value, token))
                if (await Guard.RecordWaiverAsync(storage, own.Name, token)) LogWaived(logger, own.Name, storage);
        }
    }

    private async Task<string?> FindRefusalAsync(CancellationToken token)
    {
        List<string> refusals = [];
        foreach (SiloProvider provider in others.All)
        {
            ProviderRefusal refusal = await Guard.JudgeAsync(provider, token);
            // The silo is active already, so a grain may have written to the provider.
            if (refusal == ProviderRefusal.MoveHasBegun)
                await Guard.MoveOf(provider.Name).NoteOutsidersAsync(SiloName, token);
            if (refusal != ProviderRefusal.None) refusals.Add(Explain(provider, refusal));
        }
        foreach (SiloProvider provider in unmovable.All)
        {
            if (await Guard.JudgeAsync(provider, token) != ProviderRefusal.None)
                refusals.Add(UnmovableProviders.Explain(provider.Name));
        }
        try
        {
            if (await subscriptions.FindRefusalAsync(Guard, token) is { } ofStreams) refusals.Add(ofStreams);
            if (Renames is { } check && await check.FindRefusalAsync(token) is { } ofNames) refusals.Add(ofNames);
        }
        catch (KeyValueException) when (refusals is not [])
        {
            // An outage would let the silo start unchecked, although it is refused already.
        }
        return refusals is [] ? null : string.Join(' ', refusals.Distinct());
    }

    [LoggerMessage(563, LogLevel.Critical, "This silo stops. {Reason}")]
    private static partial void LogStops(ILogger logger, string reason);

    [LoggerMessage(565, LogLevel.Warning,
        "The data of '{Name}' stays behind in another provider, because the setting BeginEmpty names it.")]
    private static partial void LogLeftBehind(ILogger logger, string name);

    [LoggerMessage(566, LogLevel.Information, "From now on '{Provider}' ignores the states in the grain storage '{Storage}', "
        + "because the setting BeginEmpty names one of the two.")]
    private static partial void LogWaived(ILogger logger, string provider, string storage);

    [LoggerMessage(564, LogLevel.Information,
        "This silo starts without checking its providers against the migrations. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
