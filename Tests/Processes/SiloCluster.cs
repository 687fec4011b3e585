using System.Diagnostics;

namespace Orleans.Raft.Processes;

/// <summary>A cluster of silo processes. Each can be killed, paused and restarted, and more can join.</summary>
public sealed class SiloCluster : IDisposable
{
    /// <summary>The initial number of silos in a cluster on loopback.</summary>
    public const int Count = 3;

    private const int MostSilos = 8;

    /// <summary>Only ends a hang. On a busy machine, a start can take minutes.</summary>
    private static readonly TimeSpan ReadyDeadline = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly string _directory;
    private readonly IReadOnlyList<SiloSeat> _seats;
    private readonly int _formed;
    private readonly string[] _arguments;
    private readonly List<SiloProcess?> _silos;
    private readonly Dictionary<int, string> _otherAssemblies = [];
    private readonly Dictionary<int, string[]> _ownArguments = [];
    private readonly Dictionary<int, (IReadOnlyList<string> Entrance, string Directory)> _disks = [];
    private bool _isDisposed;

    /// <summary>Creates a cluster of three silos on this machine's loopback.</summary>
    /// <param name="directory">Holds the silos' data, membership and logs.</param>
    /// <param name="arguments">Additional command-line options for the silos.</param>
    public SiloCluster(string directory, params string[] arguments)
        : this(directory, SiloSeat.OnLoopback(MostSilos), Count, arguments)
    {
    }

    /// <param name="directory">Holds the silos' data, membership and logs.</param>
    /// <param name="seats">The address and ports of each silo, including those that join later.</param>
    /// <param name="formed">The initial number of silos.</param>
    /// <param name="arguments">Additional command-line options for the silos.</param>
    public SiloCluster(string directory, IReadOnlyList<SiloSeat> seats, int formed, params string[] arguments)
    {
        _directory = directory;
        _seats = seats;
        _formed = formed;
        _arguments = arguments;
        _silos = [.. new SiloProcess?[formed]];
    }

    public string Gateways => string.Join(',', _seats.Take(_formed).Select(seat => seat.Gateway));

    /// <summary>Environment variables that every silo gets from its next start on.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public bool IsNew => _silos.All(silo => silo is null);

    public static string NameOf(int silo) => $"silo-{silo + 1}";

    /// <summary>Puts a silo's data on a disk of its own. Call this before that silo starts.</summary>
    /// <param name="entrance">A command prefix that runs a program where the disk is mounted.</param>
    public void PutOn(int silo, IReadOnlyList<string> entrance, string directory) =>
        _disks[silo] = (entrance, directory);

    /// <summary>Gives a silo further options from its next start on.</summary>
    public void UseArguments(int silo, params string[] arguments) => _ownArguments[silo] = arguments;

    /// <summary>Chooses the build that a silo runs from its next start on.</summary>
    /// <param name="assembly">The silo program of that build.</param>
    public void UseProgram(int silo, string assembly) => _otherAssemblies[silo] = assembly;

    /// <summary>Starts whatever is not running.</summary>
    public void StartMissing()
    {
        for (int i = 0; i < _silos.Count; i++)
            if (_silos[i] is not { IsRunning: true }) Start(i);
    }

    /// <summary>Starts a new silo that joins the cluster.</summary>
    /// <returns>Its number.</returns>
    public int Join()
    {
        if (_silos.Count == _seats.Count)
            throw new InvalidOperationException($"There are {_seats.Count} silos, and no address is left for another.");
        _silos.Add(null);
        Start(_silos.Count - 1);
        return _silos.Count - 1;
    }

    /// <summary>Waits until every silo's groups have leaders.</summary>
    /// <exception cref="TimeoutException">Some silos are not ready in time; the message names them.</exception>
    public Task ReadyAsync(CancellationToken cancellation = default) => ReadyAsync(ReadyDeadline, cancellation);

    /// <inheritdoc cref="ReadyAsync(CancellationToken)"/>
    public async Task ReadyAsync(TimeSpan deadline, CancellationToken cancellation)
    {
        try
        {
            await Task.WhenAll(Enumerable.Range(0, _silos.Count).Select(KeepStartingAsync)).WaitAsync(deadline, cancellation);
        }
        catch (TimeoutException late)
        {
            string[] missing = [.. _silos.Where(silo => !silo!.Ready.IsCompletedSuccessfully).Select(silo => silo!.Name)];
            throw new TimeoutException($"Not ready within {deadline.TotalSeconds:F0} s: "
                + $"{string.Join(", ", missing)}; see the logs in {_directory}.{string.Concat(missing.Select(EndOfLog))}", late);
        }

        // Most tests delete the folder.
        string EndOfLog(string name) => Path.Combine(_directory, $"{name}.log") is var log && File.Exists(log)
            ? $"\nThe end of {name}.log:\n{string.Join('\n', File.ReadLines(log).TakeLast(40))}"
            : "";
    }

    /// <inheritdoc cref="SiloProcess.Ready"/>
    public Task Ready(int silo) => _silos[silo]!.Ready;

    /// <inheritdoc cref="SiloProcess.LoggedAsync"/>
    public Task LoggedAsync(int silo, string text, CancellationToken cancellation) =>
        _silos[silo]!.LoggedAsync(text, cancellation);

    public bool IsRunning(int silo) => _silos[silo] is { IsRunning: true };

    public int ProcessIdOf(int silo) => _silos[silo]!.Id;

    /// <summary>Sends SIGKILL and waits for the process to exit.</summary>
    public void Kill(int silo) => _silos[silo]!.Kill();

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    /// <returns>The exit code.</returns>
    public Task<int> TerminateAsync(int silo) => _silos[silo]!.TerminateAsync();

    /// <summary>Sends SIGSTOP. Disposing the result sends SIGCONT.</summary>
    public PausedProcess Stop(int silo) => PausedProcess.Stop(_silos[silo]!.Id);

    public void Dispose()
    {
        lock (_lock) _isDisposed = true;
        foreach (SiloProcess? silo in _silos) silo?.Dispose();
    }

    /// <summary>
    /// Does what a platform does with a silo that is declared dead while it starts. That happens on a busy machine,
    /// because silos with slots have only three seconds to answer.
    /// </summary>
    private async Task KeepStartingAsync(int index)
    {
        while (true)
        {
            try
            {
                await _silos[index]!.Ready;
                return;
            }
            catch (DeclaredDeadException) when (_arguments.Contains("--slots"))
            {
                lock (_lock)
                {
                    if (_isDisposed) throw;
                    Start(index);
                }
            }
        }
    }

    private void Start(int index)
    {
        string name = NameOf(index);
        _silos[index]?.Dispose();
        (IReadOnlyList<string> entrance, string data) =
            _disks.GetValueOrDefault(index, (_seats[index].Entrance, Path.Combine(_directory, "data")));
        string assembly = _otherAssemblies.GetValueOrDefault(index) ?? ProgramFiles.Find("Silo");
        ProcessStartInfo start = ProgramFiles.Command(assembly,
        [
            "--name", name, "--data", data, "--membership", Path.Combine(_directory, "membership.json"),
            .. _seats[index].Arguments, .. PartOf(index), .. _arguments, .. _ownArguments.GetValueOrDefault(index, []),
        ], entrance);
        foreach ((string variable, string value) in Variables) start.Environment[variable] = value;
        _silos[index] = SiloProcess.Start(name, start, Path.Combine(_directory, $"{name}.log"));
    }

    /// <summary>
    /// The options with which a silo forms or joins the cluster. Silos that share slots need no such options.
    /// </summary>
    private string[] PartOf(int index)
    {
        if (_arguments.Contains("--slots")) return [];
        string formed = string.Join(',', Enumerable.Range(0, _formed).Select(NameOf));
        return index < _formed ? ["--nodes", formed] : ["--nodes", formed, "--join"];
    }
}
