using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>Says when the keys can be read, and follows them while the host runs.</summary>
/// <remarks>
/// Data Protection has a hosted service that reads the keys, and blocks the host's start meanwhile. If the silo or
/// client starts after it, that read could only time out. This service starts right after it, and makes the read fail
/// at once. The keys are then read as soon as the host has started.
/// </remarks>
/// <param name="startsBeforeStore">Whether the store was added to the host after the keys.</param>
internal sealed class KeyRingLifetime(IServiceProvider services, bool startsBeforeStore) : IHostedLifecycleService
{
    private volatile bool _isTooEarly;

    /// <summary>Throws at once if a call of the store could only time out.</summary>
    public IKeyValueStore GetStore()
    {
        if (_isTooEarly)
            throw new InvalidOperationException("The store has not started yet, so the keys of Data Protection will be "
                + "read after the start. To read them during the start, call PersistKeysToOrleansRaft after "
                + "UseOrleans.");
        return services.GetService<StoreClosure>()?.Reason is { } reason
            ? throw new UnavailableException($"The keys of Data Protection cannot be used: {reason.TrimEnd('.')}.")
            : services.GetStore();
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _isTooEarly = startsBeforeStore;
        if (services.GetService<KeyRingExposure>() is { IsExposed: true }) RequireOwnEncryption();
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _isTooEarly = false;
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<BlockingCalls>().NoteServing();
        // The application may have chosen another repository afterwards.
        if (services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository is KeyRingRepository)
            services.GetRequiredService<KeyRingCache>().Follow();
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<KeyRingCache>().Dispose();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void RequireOwnEncryption()
    {
        KeyManagementOptions options = services.GetRequiredService<IOptions<KeyManagementOptions>>().Value;
        if (options.XmlRepository is not KeyRingRepository || options.XmlEncryptor is not null) return;
        throw new OptionsValidationException(Options.DefaultName, typeof(KeyManagementOptions),
        [
            "This silo has OrleansRaft:Backup:To and no secret, so its keys of Data Protection are in plain text. "
            + "Backups leave such keys out, because any cluster that restored them could sign in to this one. Set "
            + "OrleansRaft:Secret, or encrypt the keys with one of the ProtectKeysWith methods.",
        ]);
    }
}
