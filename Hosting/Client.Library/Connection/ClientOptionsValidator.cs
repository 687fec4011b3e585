using Microsoft.Extensions.Options;

namespace Orleans.Raft.Client;

/// <summary>Refuses invalid options of a client, and names each of them.</summary>
internal sealed class ClientOptionsValidator : IValidateOptions<OrleansRaftClientOptions>
{
    public ValidateOptionsResult Validate(string? name, OrleansRaftClientOptions options) =>
        options.Validate() is { Count: > 0 } problems
            ? ValidateOptionsResult.Fail(
                $"The options of AddOrleansRaftClient are invalid: {string.Join(' ', problems)}")
            : ValidateOptionsResult.Success;
}
