using System.IO.Pipelines;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Tells a client why a gateway refuses it. Orleans takes the refusal for a broken connection, and would retry
/// for three minutes before the start fails. Thread-safe.
/// </summary>
internal sealed class GatewayRefusals(GatewayRefusals.HandledByLibrary? library = null)
{
    public const string Advice = "A plain Orleans client has neither the store's TLS nor a token. The package "
        + "Orleans.Raft.Client has both: call AddOrleansRaftClient, and see docs/operate/security.md.";

    private volatile string? _refusal;

    public bool IsNeeded => library is null;

    private string? Refusal => library?.Refusal() ?? _refusal;

    /// <summary>A second call does nothing. A retry filter of the application stays as it is.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(GatewayRefusals))) return;
        PlainClientConnections.Observe(services.AddSingleton<GatewayRefusals>());
        Type filter = typeof(IClientConnectionRetryFilter);
        if (services.LastOrDefault(service => service.ServiceType == filter)?.ImplementationType is not { } orleans
            || orleans.Assembly != filter.Assembly) return;
        services.AddSingleton<IClientConnectionRetryFilter>(provider => new Retries(
            provider.GetRequiredService<GatewayRefusals>(),
            (IClientConnectionRetryFilter)ActivatorUtilities.CreateInstance(provider, orleans)));
    }

    /// <exception cref="ConnectionFailedException">The gateway has refused the client, for good or for now.</exception>
    public async Task RequireAdmissionAsync(EndPoint? silo, PipeReader input)
    {
        if (await GatewayGreeting.ReadAsync(input, CancellationToken.None) is not { } text) return;
        bool isTemporary = text is "";
        if (isTemporary) text = await GatewayGreeting.ReadAsync(input, CancellationToken.None) ?? "it is not ready";
        string problem = $"No connection to the silo at {silo}: {GatewayGreeting.Printable(text)}.";
        throw new ConnectionFailedException(isTemporary ? problem : _refusal = $"{problem} {Advice}");
    }

    /// <summary>The client library registers this, because it answers the gateway's greetings itself.</summary>
    /// <param name="Refusal">Returns why a gateway has refused the client for good; null if none has.</param>
    internal sealed record HandledByLibrary(Func<string?> Refusal);

    private sealed class Retries(GatewayRefusals refusals, IClientConnectionRetryFilter orleans)
        : IClientConnectionRetryFilter
    {
        public Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken) =>
            refusals.Refusal is { } refusal
                ? Task.FromException<bool>(RefusalExit.OfClient(new ConnectionFailedException(refusal, exception)))
                : orleans.ShouldRetryConnectionAttempt(exception, cancellationToken);
    }
}
