using System.Diagnostics;
using System.Net;
using System.Text;
using Orleans.Raft.Chaos;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Hosts;

/// <summary>The hosts of a <see cref="ClosingRun"/>. Each caller has its own, so its address identifies it.</summary>
internal enum ClosingHost
{
    OldKv = SiloCluster.Count + 1,
    PlainClient,
    TokenClient,
    Operator,
    Stranger,
}

/// <summary>A secret or a token, and the environment variable that holds it.</summary>
internal sealed record Credential(string Variable, string Value)
{
    public static Credential Secret(string value) => new("OrleansRaft__Secret", value);

    public static Credential Token(string value) => new("OrleansRaft__Token", value);
}

/// <summary>Three silos with seeds on hosts of their own, and the means to run programs on further hosts.</summary>
internal sealed class ClosingHosts : IDisposable
{
    private static readonly IPAddress[] s_seeds =
        [.. Enumerable.Range(1, SiloCluster.Count).Select(host => HostNetwork.AddressOf(host, isIPv6: false))];

    private readonly HostNetwork _network = HostNetwork.Create((int)ClosingHost.Stranger, TimeSpan.Zero, _ => { });
    private readonly string _directory;

    public ClosingHosts(string directory)
    {
        _directory = directory;
        SiloSeat[] seats = [.. s_seeds.Select((seed, i) => new SiloSeat(seed, 11111, 30000, _network.Entrance(i + 1)))];
        Silos = new SiloCluster(directory, seats, SiloCluster.Count,
            "--split-at", CutTrial.SplitAt, "--seeds", Seeds, "--stop-within", "100");
    }

    public SiloCluster Silos { get; }

    private static string Seeds => string.Join<IPAddress>(',', s_seeds);

    public static IPAddress AddressOf(ClosingHost host) => HostNetwork.AddressOf((int)host, isIPv6: false);

    public string LogOf(string name) => Path.Combine(_directory, $"{name}.log");

    /// <summary>Runs a client of the silos' gateways.</summary>
    public ProcessStartInfo Client(ClosingHost host, string program, Credential? credential, params string[] words) =>
        Command(host, program, credential, ["--gateways", Silos.Gateways, .. words]);

    /// <summary>Runs one command of <c>kv</c>.</summary>
    /// <returns>Its exit code, and all that it has printed.</returns>
    public async Task<(int Code, string Text)> RunKvAsync(
        ClosingHost host, string program, Credential? credential, string command)
    {
        ProcessStartInfo start = Client(host, program, credential, command.Split(' '));
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using Process kv = Process.Start(start)!;
        string[] said = await Task.WhenAll(kv.StandardOutput.ReadToEndAsync(), kv.StandardError.ReadToEndAsync())
            .WaitAsync(Wait.Deadline);
        await kv.WaitForExitAsync();
        return (kv.ExitCode, string.Concat(said).Trim());
    }

    /// <summary>Starts a further silo with the cluster's seeds, which would join if it were admitted.</summary>
    public SiloProcess StartStranger(string name, string secret) => SiloProcess.Start(name,
        Command(ClosingHost.Stranger, ProgramFiles.Find("Silo"), Credential.Secret(secret),
        [
            "--name", name, "--data", Path.Combine(_directory, "data"), "--seeds", Seeds,
            "--address", $"{AddressOf(ClosingHost.Stranger)}",
        ]), LogOf(name));

    /// <exception cref="ChaosException">A process's command line has one of the texts.</exception>
    public static void RequireNotInProcessList(IEnumerable<string> texts)
    {
        string list = Tool.Run("ps", "", "-e", "-ww", "-o", "args");
        if (texts.Any(list.Contains)) throw new ChaosException("ps shows a secret or a token.");
    }

    /// <summary>Searches all logs and the silos' data. Call this after the silos have ended.</summary>
    /// <exception cref="ChaosException">A file has one of the texts.</exception>
    public void RequireNotInFiles(IReadOnlyList<string> texts)
    {
        foreach (string file in Directory.GetFiles(_directory, "*", SearchOption.AllDirectories))
        {
            if (texts.Any(File.ReadAllText(file, Encoding.Latin1).Contains))
                throw new ChaosException($"{file} has a secret or a token.");
        }
    }

    public void Dispose()
    {
        Silos.Dispose();
        _network.Dispose();
    }

    private ProcessStartInfo Command(ClosingHost host, string program, Credential? credential, string[] arguments)
    {
        ProcessStartInfo start = ProgramFiles.Command(program, arguments, _network.Entrance((int)host));
        if (credential is not null) start.Environment[credential.Variable] = credential.Value;
        return start;
    }
}
