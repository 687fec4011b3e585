using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that the tokens in a silo's settings have the access that those say.</summary>
public sealed class TokenFileTests : IDisposable
{
    private const string Old = "ort1_000000000000000000000000000000000000000000000000";
    private const string New = "ort1_111111111111111111111111111111111111111111111111";
    private const string Admin = "ort1_222222222222222222222222222222222222222222222222";

    private readonly TestAuthority _files = new();

    [Theory]
    [InlineData("", "", null)]
    [InlineData($"# {Old}\n{New}", New, null)]
    [InlineData($"{New},{Old}", $"{Old} {New}", null)]
    [InlineData($" {New} , {Old},\r\n", $"{Old} {New}", null)]
    [InlineData(Admin, Admin, "a token is in both AdminTokenFile and DataTokenFile")]
    public void A_running_and_a_starting_silo_read_a_file_alike(string content, string admitted, string? problem)
    {
        OrleansRaftSiloSecurityOptions options = CreateOptions();
        var running = new AccessRules(options);
        File.WriteAllText(options.DataTokenFile!, content);
        Reload(running);

        foreach (AccessRules rules in (AccessRules[])[running, new AccessRules(options)])
        {
            string[] tokens = [Old, New, Admin];
            Assert.Equal(admitted, string.Join(' ', tokens.Where(token => AccessOf(token, rules) == Access.Data)));
            Assert.Equal(problem, rules.WhyNotAsSet?.Split(',')[0]);
        }
    }

    [Theory]
    [InlineData($"{New},short")]
    [InlineData(null)]
    public void A_file_that_a_start_would_refuse_shows_in_health_until_it_is_corrected(string? content)
    {
        OrleansRaftSiloSecurityOptions options = CreateOptions();
        using var security = new SiloSecurity(options, NullLogger.Instance);
        // Only one thread may reload the files.
        security.Dispose();
        if (content is null) File.Delete(options.DataTokenFile!);
        else File.WriteAllText(options.DataTokenFile!, content);
        Reload(security.Rules);

        string refusal = Assert.Throws<SecuritySettingException>(() => new AccessRules(options)).Message;
        Assert.Equal(Access.Data, AccessOf(Old, security.Rules));
        Assert.Contains(refusal.TrimEnd('.'), security.Problem);
        Assert.Equal(security.Problem, security.Protection.Notice());

        File.WriteAllText(options.DataTokenFile!, New);
        Reload(security.Rules);
        Assert.Equal((Access.None, null), (AccessOf(Old, security.Rules), security.Problem));
    }

    [Theory]
    [InlineData("a-password,with-a-comma", "a-password,with-a-comma")]
    [InlineData("the-first-of-two,the-other-of-two",
        "the-first-of-two,the-other-of-two the-first-of-two the-other-of-two")]
    [InlineData($"{New},{Old}", $"{New} {Old}")]
    public void A_comma_separates_tokens_and_a_token_that_has_one_stays_valid(string setting, string tokens)
    {
        var source = SettingSource.OfSecret("DataToken", setting, path: null);
        Assert.Equal(tokens.Split(' '), TokenList.Parse(source, source.Read()));
    }

    public void Dispose() => _files.Dispose();

    private static Access AccessOf(string token, AccessRules rules) => rules.OfKey(rules.Prove(token));

    /// <summary>A change counts once two reads agree.</summary>
    private static void Reload(AccessRules rules)
    {
        rules.Refresh(NullLogger.Instance);
        rules.Refresh(NullLogger.Instance);
    }

    private OrleansRaftSiloSecurityOptions CreateOptions() =>
        new() { AdminTokenFile = _files.Write(Admin), DataTokenFile = _files.Write(Old) };
}
