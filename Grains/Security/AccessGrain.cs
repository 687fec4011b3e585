using System.Text;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Passes calls about tokens and the secret to the silo that receives them, and audits the changes.</summary>
/// <param name="access">Null if the silo does not use <c>Orleans.Raft.Server</c>.</param>
[StoreGrain("raftaccess")]
[StatelessWorker, Reentrant, GrainDirectory(NoDirectory.Name)]
internal sealed class AccessGrain(AuditLog audit, GatewayClients clients, IAccessAdministration? access = null)
    : Grain, IAccessGrain, IIncomingGrainCallFilter
{
    private IAccessAdministration Administration => access ?? throw new AdministrationRefusedException(
        "The silo has no secret, because it does not use the package Orleans.Raft.Server.");

    public Task AddToken(byte[] token, string name, byte role) =>
        Administration.AddTokenAsync(Encoding.ASCII.GetString(token), name, (Access)role);

    public async Task<(string Id, string Name, byte Access, DateTimeOffset Made)[]> ListTokens() =>
        [.. (await Administration.ListTokensAsync()).Select(token =>
            (token.Id, token.Name, (byte)token.Access, token.Made))];

    public Task<string[]> RevokeToken(string id) => Administration.RevokeTokenAsync(id);

    public async Task<(bool IsClosed, string[] Secrets, string[] Obstacles)> Describe()
    {
        SecretStatus status = await Administration.DescribeAsync();
        return (status.IsClosed, status.Secrets, status.Obstacles);
    }

    public Task Close() => Administration.CloseAsync();

    async Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context)
    {
        string outcome = AuditedAction.Unknown;
        try
        {
            await context.Invoke();
            outcome = "done";
        }
        catch (KeyValueException failure)
        {
            if (failure is AdministrationRefusedException) outcome = failure.Code;
            throw new KvGrainException(failure.Code, failure.Message);
        }
        finally
        {
            if (NameChange(context) is var (action, target))
                audit.Write(clients.Describe(context.SourceId), action, Encoding.UTF8.GetBytes(target), outcome);
        }
    }

    private static (string Action, string Target)? NameChange(IIncomingGrainCallContext call) => call.MethodName switch
    {
        nameof(AddToken) when call.Request.GetArgument(0) is byte[] token => ("token add",
            $"id={new SecretText(Encoding.ASCII.GetString(token)).Id} "
            + $"role={(Access)(byte)call.Request.GetArgument(2)!} name={call.Request.GetArgument(1)}"),
        nameof(RevokeToken) => ("token revoke", $"id={call.Request.GetArgument(0)}"),
        nameof(Close) => ("secret close", AuditedAction.Cluster),
        _ => null,
    };
}
