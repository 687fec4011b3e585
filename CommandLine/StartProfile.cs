using System.Numerics;
using System.Runtime;
using System.Runtime.InteropServices;

namespace Orleans.Raft.CommandLine;

/// <summary>
/// Reduces the startup time of a published program with multicore JIT. The runtime records which methods a run needs,
/// and compiles them on a second processor in the next run. Generic and async code benefits even if the program was
/// precompiled.
/// </summary>
/// <remarks>
/// The runtime does not validate its profile file, and overwrites it in place. Each process therefore gives the runtime
/// a private copy, and the shared file carries a checksum. The file is only a cache: if it cannot be used, the program
/// just starts more slowly.
/// </remarks>
internal sealed class StartProfile : IDisposable
{
    private const string Switch = "Orleans.Raft.StartProfile";

    /// <summary>Writing a recording takes 40 ms, so it is renewed only this often.</summary>
    private static readonly TimeSpan s_renewAfter = TimeSpan.FromHours(1);

    private readonly string _shared;
    private readonly string _ownFolder;
    private readonly string _own;
    private bool _isFresh;
    private bool _isKept;

    private StartProfile(string path)
    {
        _shared = path;
        _ownFolder = path + "." + Path.GetRandomFileName();
        _own = Path.Combine(_ownFolder, "profile");
    }

    /// <summary>
    /// Replays the saved profile and starts recording a new one. Returns null if the feature is disabled or the cache
    /// folder is unusable.
    /// </summary>
    public static StartProfile? Begin(string program)
    {
        if (!AppContext.TryGetSwitch(Switch, out bool isOn) || !isOn) return null;
        string cache = CacheFolder();
        if (!Path.IsPathRooted(cache)) return null;
        var profile = new StartProfile(Path.Combine(cache, "orleans-raft", program + ".start"));
        return profile.TryInOwnFolder(profile.Replay) ? profile : null;
    }

    /// <summary>Marks this run as typical, so that its recording may be saved for later runs.</summary>
    public void Keep() => _isKept = true;

    public void Dispose()
    {
        if (_isKept && !_isFresh) TryInOwnFolder(Save);
    }

    /// <summary>The recording in a shared file; empty if the file is damaged.</summary>
    internal static ReadOnlySpan<byte> Unwrap(ReadOnlySpan<byte> file) =>
        file.Length > sizeof(uint) && file.EndsWith(Checksum(file[..^sizeof(uint)])) ? file[..^sizeof(uint)] : [];

    /// <summary>CRC-32C. The core has it too, but this project references no other project.</summary>
    internal static byte[] Checksum(ReadOnlySpan<byte> recording)
    {
        uint sum = uint.MaxValue;
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(recording)) sum = BitOperations.Crc32C(sum, word);
        foreach (byte rest in recording[^(recording.Length % sizeof(ulong))..]) sum = BitOperations.Crc32C(sum, rest);
        // Without this last step of CRC-32C, one file in 256 would still pass after losing its last byte.
        return BitConverter.GetBytes(~sum);
    }

    private static string CacheFolder() =>
        Environment.GetEnvironmentVariable(OperatingSystem.IsWindows() ? "LOCALAPPDATA" : "XDG_CACHE_HOME")
            is { Length: > 0 } folder
            ? folder
            : Path.Combine(Environment.GetEnvironmentVariable("HOME") ?? "", ".cache");

    private void Replay()
    {
        ReadOnlySpan<byte> recording = File.Exists(_shared) ? Unwrap(File.ReadAllBytes(_shared)) : [];
        _isFresh = !recording.IsEmpty && (DateTime.UtcNow - File.GetLastWriteTimeUtc(_shared)).Duration() < s_renewAfter;
        if (!recording.IsEmpty) File.WriteAllBytes(_own, recording);
        ProfileOptimization.SetProfileRoot(_ownFolder);
        ProfileOptimization.StartProfile(Path.GetFileName(_own)); // Reads the whole file before it returns.
    }

    private void Save()
    {
        ProfileOptimization.StartProfile(null); // Ends the recording and writes it.
        if (!File.Exists(_own)) return; // With one processor, the runtime records nothing.
        File.AppendAllBytes(_own, Checksum(File.ReadAllBytes(_own)));
        File.Move(_own, _shared, overwrite: true);
    }

    /// <summary>
    /// Creates the private folder, runs a step, and deletes the folder again. If the folder stayed, the runtime would
    /// write its recording at every exit, and a killed process would leave the folder behind.
    /// </summary>
    private bool TryInOwnFolder(Action step)
    {
        try
        {
            Directory.CreateDirectory(_ownFolder);
            try
            {
                step();
                return true;
            }
            finally
            {
                File.Delete(_own);
                Directory.Delete(_ownFolder);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
