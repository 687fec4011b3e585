using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>What silos ask each other about their secrets and tokens.</summary>
[Alias("Orleans.Raft.ISecretPeer")]
internal interface ISecretPeer : IGrainService
{
    /// <summary>The silo closes if the caller has closed, and has a secret in common with it.</summary>
    /// <param name="closedWith">The ids of the caller's secrets if it has closed; else empty.</param>
    [Alias("Report"), ResponseTimeout("00:00:03")]
    Task<SecretReport> Report(string[] closedWith);

    [Alias("ReadTokens"), ResponseTimeout("00:00:03")]
    Task ReadTokens();

    /// <returns>The tokens that the silo knows, encrypted as their row is; null if it has not read them.</returns>
    [Alias("GetTokens"), ResponseTimeout("00:00:03")]
    Task<byte[]?> GetTokens();
}

[Reentrant]
internal sealed class SecretPeer(GrainId id, Runtime.Silo silo, ILoggerFactory loggers, SiloSecurity security,
    Late<SecretKeeper> keeper, ILocalSiloDetails self)
    : GrainService(id, silo, loggers), ISecretPeer
{
    public async Task<SecretReport> Report(string[] closedWith)
    {
        string[] own = [.. security.Secret.Accepted.Select(secret => secret.Id)];
        if (own.Intersect(closedWith).Any())
        {
            security.Tls.Closing.Follow(Closing.Closed);
            await keeper.Value.RememberAsync();
        }
        Caller[] callers = security.Tls.Callers.List();
        return new SecretReport(self.Name, own)
        {
            IsOpen = security.Tls.AllowsPlain,
            ListsNone = security.Secret.ListsNone,
            PlainCallers = Describe(caller => caller.IsPlain && security.Tls.AllowsPlain),
            OldCallers = Describe(caller => caller.Key is { IsSecret: true } key && key.Id != own[0]),
        };

        string[] Describe(Func<Caller, bool> counts) =>
            [.. callers.Where(counts).Select(caller => $"{caller}").Distinct().Order(StringComparer.Ordinal).Take(20)];
    }

    public Task ReadTokens() => keeper.Value.Tokens?.SyncAsync() ?? Task.CompletedTask;

    public Task<byte[]?> GetTokens() => Task.FromResult(security.Rules.Stored?.Seal(security.Secret.Accepted));
}

/// <summary>Calls the <see cref="SecretPeer"/> of every active silo, this one included.</summary>
internal sealed class SecretPeers(IServiceProvider services, IClusterMembershipService membership)
    : GrainServiceClient<ISecretPeer>(services)
{
    public MembershipVersion Version => membership.CurrentSnapshot.Version;

    /// <summary>Whether a silo joins or leaves, and so cannot be asked.</summary>
    public bool IsChanging => membership.CurrentSnapshot.Members.Values
        .Any(silo => silo.Status is not (SiloStatus.Active or SiloStatus.Dead));

    private IEnumerable<ClusterMember> Active => membership.CurrentSnapshot.Members.Values
        .Where(silo => silo.Status == SiloStatus.Active).OrderBy(silo => silo.Name, StringComparer.Ordinal);

    public Task<SecretReport[]> SurveyAsync(string[] closedWith) => Task.WhenAll(Active.Select(silo =>
        AskAsync(silo, peer => peer.Report(closedWith), new SecretReport(silo.Name, Secrets: null))));

    public async Task<byte[][]> CollectTokensAsync() =>
        [.. (await Task.WhenAll(Active.Select(silo => AskAsync(silo, peer => peer.GetTokens(), null))))
            .OfType<byte[]>()];

    /// <returns>The names of the silos that have not confirmed it.</returns>
    public async Task<string[]> SpreadTokensAsync() => [.. (await Task.WhenAll(Active.Select(silo =>
        AskAsync<string?>(silo, async peer =>
        {
            await peer.ReadTokens();
            return null;
        }, silo.Name)))).OfType<string>()];

    /// <param name="otherwise">The result if the silo does not answer.</param>
    private async Task<T> AskAsync<T>(ClusterMember silo, Func<ISecretPeer, Task<T>> ask, T otherwise)
    {
        try
        {
            return await ask(GetGrainService(silo.SiloAddress));
        }
        catch (Exception failure) when (failure.IsOfTransport() || failure.IsStoreOutage())
        {
            return otherwise;
        }
    }
}
