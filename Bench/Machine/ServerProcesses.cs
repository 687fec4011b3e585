using System.Globalization;
using System.Net;

namespace Orleans.Raft.Bench;

/// <summary>The processes of this machine that listen on a store's ports, and their children.</summary>
internal sealed class ServerProcesses
{
    private static readonly string[] s_socketTables = ["/proc/net/tcp", "/proc/net/tcp6"];

    private readonly HashSet<int> _listeners;

    private ServerProcesses(HashSet<int> listeners) => _listeners = listeners;

    /// <summary>Finds the servers; null unless this is Linux, all endpoints are loopback addresses, and this user may
    /// look at every process that listens on them.</summary>
    public static ServerProcesses? Find(IReadOnlyList<DnsEndPoint> endpoints)
    {
        if (!OperatingSystem.IsLinux() || !endpoints.All(endpoint => new Uri($"tcp://{endpoint.Host}").IsLoopback))
            return null;
        ILookup<string?, int> owners = ProcessIds().SelectMany(OpenFiles, (id, file) => (id, file))
            .ToLookup(open => open.file, open => open.id);
        int[][] listeners =
            [.. endpoints.Select(at => ListeningSockets(at.Port).SelectMany(socket => owners[socket]).ToArray())];
        return listeners.Any(ids => ids.Length == 0) ? null : new([.. listeners.SelectMany(ids => ids)]);
    }

    /// <summary>The processor time that the servers have used so far, in user and in kernel mode.</summary>
    public TimeSpan UsedTime()
    {
        TimeSpan sum = TimeSpan.Zero;
        foreach (int id in ProcessIds())
        {
            if (ProcessTimes.Of(id) is { } times && (_listeners.Contains(id) || _listeners.Contains(times.ParentId)))
                sum += times.Own + times.EndedChildren;
        }
        return sum;
    }

    /// <summary>What the servers that are still running have written to devices so far.</summary>
    public long WrittenBytes() => ProcessIds()
        .Where(id => _listeners.Contains(id) || _listeners.Contains(ProcessTimes.Of(id)?.ParentId ?? 0))
        .Sum(WrittenBytesOf);

    private static long WrittenBytesOf(int processId)
    {
        try
        {
            return ProcessUse.Of(processId).WrittenBytes;
        }
        catch (Exception failure) when (failure is IOException or BenchException)
        {
            return 0; // The process has ended.
        }
    }

    private static IEnumerable<int> ProcessIds() => new DirectoryInfo("/proc").EnumerateDirectories()
        .Where(folder => folder.Name.All(char.IsAsciiDigit))
        .Select(folder => int.Parse(folder.Name, CultureInfo.InvariantCulture));

    private static IEnumerable<string> ListeningSockets(int port)
    {
        const int AddressField = 1, StateField = 3, InodeField = 9;
        const string Listening = "0A";
        return from line in s_socketTables.Where(File.Exists).SelectMany(File.ReadLines)
               let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
               where fields[StateField] == Listening
                   && fields[AddressField].EndsWith($":{port:X4}", StringComparison.Ordinal)
               select $"socket:[{fields[InodeField]}]";
    }

    private static string?[] OpenFiles(int processId)
    {
        try
        {
            return [.. Directory.GetFiles($"/proc/{processId}/fd").Select(file => new FileInfo(file).LinkTarget)];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return []; // The process has ended, or belongs to another user.
        }
    }
}
