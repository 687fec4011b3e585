using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Carries out <c>kv token</c> and <c>kv secret</c> on the silo that has received them.</summary>
internal sealed class AccessAdministration(
    SiloSecurity security, SecretKeeper keeper, SecretPeers peers, IEnumerable<ISecretUser> users)
    : IAccessAdministration
{
    private const int MaxTokens = 1000;
    private const int MaxNameLength = 64;

    private static AdministrationRefusedException NoSecret =>
        new($"The silo has no secret. Set OrleansRaft:Secret on all silos; '{SecretSetting.Recipe}' makes one.");

    private TokenKeeper Tokens => keeper.Tokens ?? throw NoSecret;

    public async Task AddTokenAsync(string token, string name, Access access)
    {
        if (!SecretText.IsToken(token))
            throw new AdministrationRefusedException("That is not a token that 'kv token' has made.");
        if (name.Length is 0 or > MaxNameLength
            || name.Any(letter => char.IsControl(letter) || char.IsWhiteSpace(letter)))
            throw new AdministrationRefusedException(
                $"A token's name has 1 to {MaxNameLength} characters, and no spaces.");
        if (access is not (Access.Read or Access.Data or Access.Administration))
            throw new AdministrationRefusedException("This silo does not know that role.");
        var key = SharedKey.Of(new SecretText(token), isSecret: false);
        var added = new StoredToken(new TokenInfo(key.Id, name, access, TimeProvider.System.GetUtcNow()),
            new SharedKey(key.Id, key.ServerKey.ToArray(), key.ProofHash.ToArray()));
        await Tokens.SyncAsync(table => table.Valid.GetValueOrDefault(key.Id)?.Info.Access switch
        {
            { } same when same == access => table,
            not null => throw new AdministrationRefusedException("The cluster has that token, with another role."),
            _ when table.Revoked.Contains(key.Id) => throw new AdministrationRefusedException("That token is revoked."),
            _ when table.Valid.Count >= MaxTokens =>
                throw new AdministrationRefusedException($"The cluster has {MaxTokens} tokens; revoke some first."),
            _ => table.With(added),
        });
        // A silo that misses this reads the tokens when a caller names the new one.
        await peers.SpreadTokensAsync();
    }

    public async Task<TokenInfo[]> ListTokensAsync() =>
        [.. (await Tokens.SyncAsync()).Valid.Values.Select(token => token.Info).OrderBy(token => token.Made)];

    public async Task<string[]> RevokeTokenAsync(string id)
    {
        await Tokens.SyncAsync(table => table.Valid.ContainsKey(id) || table.Revoked.Contains(id)
            ? table.Without(id)
            : throw new AdministrationRefusedException("The cluster has no token with that id."));
        return await peers.SpreadTokensAsync();
    }

    public async Task<SecretStatus> DescribeAsync()
    {
        if (security.Secret.Current is not { Id: var current })
            return new SecretStatus(security.IsClosedByCertificates, [], []);
        SecretSurvey survey = await keeper.SurveyAsync(findsAbsent: true);
        (SecretReport[] reports, bool isOpen) = (survey.Reports, survey.IsOpen);
        List<string> obstacles =
        [
            .. ClosingRules.FindSilosBehind(reports, current), .. survey.Absent!,
            .. ClosingRules.FindOldSecrets(reports, current), .. isOpen ? DescribeWait(reports) : [],
        ];
        await Tokens.SyncAsync();
        if (Tokens.SealedFor is [_, ..] ids && !ids.Contains(current))
            obstacles.Add($"the tokens are encrypted with the secret {ids[0]}, which this silo lacks");
        foreach (ISecretUser user in users)
            obstacles.AddRange(await user.FindObstaclesAsync(CancellationToken.None));
        return new SecretStatus(!isOpen, [.. security.Secret.Accepted.Select(secret => secret.Id)], [.. obstacles]);
    }

    public async Task CloseAsync()
    {
        string current = security.Secret.Current?.Id ?? throw NoSecret;
        if (ClosingRules.FindSilosBehind((await keeper.SurveyAsync()).Reports, current).ToArray() is [_, ..] behind)
            throw new AdministrationRefusedException(
                $"The cluster stays open, because {string.Join(", and ", behind)}.");
        await keeper.CloseAsync();
    }

    private IEnumerable<string> DescribeWait(SecretReport[] reports)
    {
        string until = keeper.ClosesAt is { } time ? $", which is allowed until {time.UtcDateTime:s}Z" : "";
        foreach (SecretReport report in reports)
            foreach (string caller in report.PlainCallers)
                yield return $"{caller} of {report.Silo} has neither the secret nor a token of 'kv token'{until}";
    }
}
