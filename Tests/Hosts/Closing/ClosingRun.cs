using System.Diagnostics;
using System.Security.Cryptography;
using Orleans.Raft.Chaos;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Upgrades and closes an open cluster of the last release and then changes its secret, as in
/// <c>docs/operate/security.md</c>. Clients call all the time.
/// </summary>
/// <param name="released">A checkout of the last release.</param>
internal sealed class ClosingRun(string released, string directory) : IDisposable
{
    private const string SecretVariable = "OrleansRaft__Secret";

    private static readonly int[] s_all = [.. Enumerable.Range(0, SiloCluster.Count)];

    private readonly string _oldSilo = ProgramFiles.OfRelease(released, "Silo");
    private readonly string _oldKv = ProgramFiles.OfRelease(released, "Client");
    private readonly string _silo = ProgramFiles.Find("Silo"), _kv = ProgramFiles.Find("Client");
    private readonly string _first = MakeSecret(), _second = MakeSecret();
    private readonly List<string> _tokens = [];
    private readonly List<ClosingLoad> _loads = [];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ClosingHosts _hosts = new(directory);

    /// <summary>What the operator's <c>kv</c> uses; null while silos without the secret may run.</summary>
    private Credential? _operator;

    private string[] Confidential => [_first, _second, .. _tokens];

    /// <exception cref="ChaosException">A check has failed.</exception>
    public async Task RunAsync()
    {
        foreach (int silo in s_all) _hosts.Silos.UseProgram(silo, _oldSilo);
        _hosts.Silos.Variables[SecretVariable] = "none";
        _hosts.Silos.StartMissing();
        await _hosts.Silos.ReadyAsync();
        ClosingLoad plain = await StartLoadAsync("plain", _oldKv, ClosingHost.OldKv, ClosingHost.PlainClient, null);
        await UpgradeAsync();

        var token = Credential.Token(await MakeTokenAsync("app"));
        ClosingLoad admitted =
            await StartLoadAsync("token", _kv, ClosingHost.TokenClient, ClosingHost.TokenClient, token);
        await plain.StopAsync();
        await UntilSecretSaysAsync("closed: ");
        await RequireRefusedAsync(_kv, null, "the cluster is closed");
        await ChangeSecretAsync();

        await RequireStrangersRefusedAsync();
        await admitted.StopAsync();
        using StoreLink reader = new(1);
        await reader.StartAsync(() => StoreProcess.StartAsync(
            LibraryClient(ClosingHost.TokenClient, token), _hosts.LogOf("reader"), CancellationToken.None));
        foreach (ClosingLoad load in _loads)
            Say(await load.JudgeAsync(reader.StoreOf(0), Path.Combine(directory, "history.html")));
        foreach (int silo in s_all) _hosts.Silos.Kill(silo);
        _hosts.RequireNotInFiles(Confidential);
    }

    public void Dispose()
    {
        foreach (ClosingLoad load in _loads) load.Dispose();
        _hosts.Dispose();
    }

    private static string MakeSecret() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    private static void RequireText(string text, string part)
    {
        if (!text.Contains(part, StringComparison.Ordinal)) throw new ChaosException($"'{part}' is not in: {text}");
    }

    /// <summary>Ends when only the clients without a token keep the cluster open.</summary>
    private async Task UpgradeAsync()
    {
        await RollAsync("to this build, with a secret", _silo, _first);
        await RollAsync("back to the release, with the same settings", _oldSilo, _first);
        await RollAsync("to this build again", _silo, _first);
        _operator = Credential.Secret(_first);
        Say($"upgrade finish: {await AskAsync("upgrade finish")}");
        string status = await UntilSecretSaysAsync("nor a token of 'kv token', which is allowed until");
        RequireText(status, "open: ");
        foreach (ClosingHost host in (ClosingHost[])[ClosingHost.OldKv, ClosingHost.PlainClient])
            RequireText(status, $"waits: {ClosingHosts.AddressOf(host)} on the gateway port");
    }

    private async Task ChangeSecretAsync()
    {
        // With the first secret, the operator's own calls would hold the change back.
        _operator = Credential.Token(await MakeTokenAsync("admin"));
        await RollAsync("to both secrets", _silo, $"{_second},{_first}");
        await UntilSecretSaysAsync("the others may be removed");
        await RollAsync("to the second secret alone", _silo, _second);
        _operator = Credential.Secret(_second);
        await UntilSecretSaysAsync("closed: ");
    }

    private async Task RequireStrangersRefusedAsync()
    {
        const string OtherSecret = "its secret differs";
        await RequireRefusedAsync(_kv, null, "the cluster is closed");
        await RequireRefusedAsync(_oldKv, null, "the cluster is closed");
        await RequireRefusedAsync(_kv, Credential.Secret(_first), OtherSecret);
        await RequireSiloRefusedAsync("stranger-open", "none", "the cluster is closed");
        await RequireSiloRefusedAsync("stranger-old", _first, OtherSecret);
        string status = await AskAsync("status");
        if (status.Contains("stranger", StringComparison.Ordinal))
            throw new ChaosException($"A stranger has joined: {status}");
    }

    private async Task RequireRefusedAsync(string kv, Credential? credential, string reason)
    {
        (int code, string text) = await _hosts.RunKvAsync(ClosingHost.Stranger, kv, credential, "get appended-plain");
        await File.AppendAllTextAsync(_hosts.LogOf("stranger-kv"), $"{text}\n");
        if (code == 0) throw new ChaosException("A stranger's kv has read a key.");
        RequireText(text, reason);
        Say($"a stranger's kv is refused: {text}");
    }

    private async Task RequireSiloRefusedAsync(string name, string secret, string reason)
    {
        using SiloProcess stranger = _hosts.StartStranger(name, secret);
        string log = _hosts.LogOf(name);
        await Wait.UntilAsync($"{name} logs '{reason}'", () => stranger.Ready.IsCompleted || FindLine() is not null);
        if (stranger.Ready.IsCompletedSuccessfully) throw new ChaosException($"{name} has joined.");
        ClosingHosts.RequireNotInProcessList(Confidential);
        Say($"{name} is refused: {FindLine() ?? throw new ChaosException($"{name} has ended; see {log}")}");

        string? FindLine() => !File.Exists(log) ? null
            : File.ReadLines(log).FirstOrDefault(line => line.Contains(reason, StringComparison.Ordinal));
    }

    /// <summary>Restarts the silos one by one, each only while all groups are whole.</summary>
    private async Task RollAsync(string what, string program, string secrets)
    {
        Say($"rolling {what}");
        _hosts.Silos.Variables[SecretVariable] = secrets;
        foreach (int silo in s_all)
        {
            if (await _loads[^1].AtFullSpeedAsync(() => _hosts.Silos.TerminateAsync(silo)) is not 0 and var code)
                throw new ChaosException($"{SiloCluster.NameOf(silo)} has ended with exit code {code}.");
            _hosts.Silos.UseProgram(silo, program);
            _hosts.Silos.StartMissing();
            await _hosts.Silos.ReadyAsync(Wait.Deadline, CancellationToken.None);
            await AskAsync($"wait {string.Join(' ', s_all.Select(SiloCluster.NameOf))} --timeout 120");
            ClosingHosts.RequireNotInProcessList(Confidential);
        }
    }

    private async Task<ClosingLoad> StartLoadAsync(
        string name, string kv, ClosingHost kvHost, ClosingHost clientHost, Credential? credential)
    {
        _loads.Add(new ClosingLoad(name, _hosts.Client(kvHost, kv, credential), _hosts.LogOf($"{name}-kv")));
        await _loads[^1].StartAsync(LibraryClient(clientHost, credential), _hosts.LogOf($"{name}-client"));
        return _loads[^1];
    }

    private ProcessStartInfo LibraryClient(ClosingHost host, Credential? credential) =>
        _hosts.Client(host, ProgramFiles.Find("Chaos.Silos"), credential, "--clients", "1");

    private async Task<string> UntilSecretSaysAsync(string part)
    {
        // Each question starts a process.
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(5));
        string status = "";
        await Wait.UntilSolvedAsync(async () =>
        {
            if (status != "") await pace.WaitForNextTickAsync();
            status = await AskAsync("secret");
            return status.Contains(part, StringComparison.Ordinal) ? null : $"kv secret lacks '{part}': {status}";
        });
        Say($"kv secret: {status.ReplaceLineEndings("\n        ")}");
        return status;
    }

    private async Task<string> MakeTokenAsync(string role)
    {
        _tokens.Add(await AskAsync($"token {role}", isLogged: false));
        return _tokens[^1];
    }

    /// <summary>Runs a command as the operator.</summary>
    /// <param name="isLogged">Whether the answer goes to a log, which is searched for secrets in the end.</param>
    private async Task<string> AskAsync(string command, bool isLogged = true)
    {
        (int code, string text) = await _hosts.RunKvAsync(ClosingHost.Operator, _kv, _operator, command);
        if (code != 0) throw new ChaosException($"kv {command} has ended with exit code {code}: {text}");
        if (isLogged) await File.AppendAllTextAsync(_hosts.LogOf("operator"), $"kv {command}\n{text}\n");
        return text;
    }

    private void Say(string text) => Console.WriteLine($"  {_clock.Elapsed.TotalSeconds,3:0} s: {text}");
}
