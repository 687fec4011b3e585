using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>Sends the calls of <c>kv token</c> and <c>kv secret</c> to a gateway.</summary>
/// <param name="isEncrypted">Whether all of this client's connections use TLS.</param>
internal sealed class RemoteAccessAdministration(IGrainFactory grains, Func<bool> isEncrypted) : IAccessAdministration
{
    private const string RefusedCode = "Refused";

    public Task AddTokenAsync(string token, string name, Access access) => isEncrypted()
        ? CallAsync(grain => grain.AddToken(Encoding.ASCII.GetBytes(token), name, (byte)access))
        : throw new AdministrationRefusedException("The token would cross the network unencrypted. Set "
            + "OrleansRaft__Secret for the silos and for kv; 'openssl rand -hex 32' makes a secret.");

    public async Task<TokenInfo[]> ListTokensAsync() => [.. (await AskAsync(grain => grain.ListTokens()))
        .Select(token => new TokenInfo(token.Id, token.Name, (Access)token.Access, token.Made))];

    public Task<string[]> RevokeTokenAsync(string id) => AskAsync(grain => grain.RevokeToken(id));

    public async Task<SecretStatus> DescribeAsync()
    {
        (bool isClosed, string[] secrets, string[] obstacles) = await AskAsync(grain => grain.Describe());
        return new SecretStatus(isClosed, secrets, obstacles);
    }

    public Task CloseAsync() => CallAsync(grain => grain.Close());

    private Task<bool> CallAsync(Func<IAccessGrain, Task> call) => AskAsync(async grain =>
    {
        await call(grain);
        return true;
    });

    private async Task<T> AskAsync<T>(Func<IAccessGrain, Task<T>> ask)
    {
        try
        {
            return await ask(grains.GetGrain<IAccessGrain>(0));
        }
        catch (KvGrainException failure)
        {
            throw failure.Code switch
            {
                AccessDeniedException.ErrorCode => new AccessDeniedException(failure.Message),
                RefusedCode => new AdministrationRefusedException(failure.Message),
                _ => new UnavailableException($"{failure.Message} The command can be repeated."),
            };
        }
        catch (Exception failure) when (failure.IsOfTransport())
        {
            throw new UnavailableException("The silo has not answered. The command can be repeated.");
        }
    }
}
