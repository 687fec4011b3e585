using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class TokenCommand : ShellCommand
{
    private const int MaxFileBytes = 4 << 10;

    private static readonly Dictionary<string, Access> s_roles =
        new() { ["app"] = Access.Data, ["admin"] = Access.Administration, ["read"] = Access.Read };

    public override string Name => "token";

    public override string Usage => "token [app|admin|read] [--name NAME] [--file PATH] | token list | token revoke ID";

    public override string Summary => "Makes a token for a client, lists the tokens, or revokes one.";

    public override string Details => """
        A token is printed once, and is all that a client needs: OrleansRaft__Token. The silos need a secret.
        app, the default, may use data and grains. admin may do everything. read can change nothing.
        --file adds the token in that file, as to a standby or after a restore; - is standard input.
        list prints: token ID role= name= made=
        revoke takes an id or a name, and ends that token's connections.
        """;

    public override IReadOnlyList<OptionSpec> Options =>
        [new("name", TakesValue: true), new("file", TakesValue: true, IsPath: true)];

    public override IReadOnlyList<string> Verbs => [.. s_roles.Keys, "list", "revoke"];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        string verb = arguments.Count == 0 ? "app" : arguments[0].ToText("the subcommand");
        bool hasOptions = arguments.Has("name") || arguments.Has("file");
        return (verb, arguments.Count, hasOptions) switch
        {
            ("list", 1, false) => ListAsync(context),
            ("revoke", 2, false) => RevokeAsync(context, arguments[1].ToText("the id")),
            (_, < 2, _) when s_roles.ContainsKey(verb) => AddAsync(context, verb, arguments, cancellationToken),
            // The words are not quoted, because one of them may be a token.
            _ => throw new ShellException("BadArgument", $"usage: {Usage}"),
        };
    }

    private static async Task AddAsync(
        ShellContext context, string role, CommandArguments arguments, CancellationToken cancellationToken)
    {
        IAccessAdministration access = context.RequireAccess();
        Word? file = arguments.Option("file");
        if (file is { } path && path.Bytes.Span.StartsWith(Encoding.UTF8.GetBytes(SecretText.TokenPrefix)))
            throw new ShellException("BadOption", "--file takes the path of a file, and not the token itself");
        string token = file is null ? SecretText.MakeToken() : Encoding.UTF8.GetString(
            (await ValueFile.ReadAsync(context, file.Value, cancellationToken, MaxFileBytes)).Span).TrimStart('\uFEFF')
                .Trim();
        await access.AddTokenAsync(token, arguments.Option("name")?.ToText("--name") ?? role, s_roles[role]);
        if (file is not null) context.Output.Ok();
        else if (context.Output.Json is { } json) json.Text("token", token).Text("id", new SecretText(token).Id);
        else context.Output.Line(token);
    }

    private static async Task ListAsync(ShellContext context)
    {
        TokenInfo[] tokens = await context.RequireAccess().ListTokensAsync();
        if (context.Output.Json is { } json)
        {
            json.List("tokens", tokens, token => json.Text("id", token.Id).Text("role", RoleOf(token))
                .Text("name", token.Name).Time("made", token.Made));
            return;
        }
        foreach (TokenInfo token in tokens)
            context.Output.Line(
                $"token {token.Id} role={RoleOf(token)} name={Fields.Of(token.Name)} made={token.Made.UtcDateTime:s}Z");
    }

    private static async Task RevokeAsync(ShellContext context, string named)
    {
        IAccessAdministration access = context.RequireAccess();
        if (SecretText.IsToken(named)) named = new SecretText(named).Id;
        string id =
            (await access.ListTokensAsync()).Where(token => token.Id == named || token.Name == named).ToArray() switch
        {
            [var only] => only.Id,
            [] => throw new ShellException("BadArgument", "no token has that id or name; 'token list' shows them"),
            _ => throw new ShellException("BadArgument", "several tokens have that name; use an id from 'token list'"),
        };
        if (await access.RevokeTokenAsync(id) is [_, ..] late)
            await context.Options.Log.WriteLineAsync($"Warning: {string.Join(", ", late)} did not answer. A silo "
                + "refuses the token as soon as it can read the store.");
        context.Output.Ok();
    }

    private static string RoleOf(TokenInfo token) => s_roles.First(role => role.Value == token.Access).Key;
}
