using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orleans.Raft.Common;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>The facts that a silo remembers from one run to the next.</summary>
/// <param name="LastRun">The address of the silo's latest run.</param>
/// <param name="HasStore">Whether the silo has been a node of a formed store. Then it never forms a new one.</param>
internal sealed record SiloMemory(int Version, string Name, string? LastRun = null, bool HasStore = false)
{
    /// <summary>Null if 0.7.0 or an earlier release wrote the file.</summary>
    public Exposure? Exposure { get; init; }

    /// <inheritdoc cref="IExposureMemory.ClosableSince"/>
    public DateTimeOffset? ClosableSince { get; init; }

    /// <summary>Whether the store has formed, but this silo has not served it yet. 0.7.0 served every store.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsUnserved { get; init; }
}

/// <summary>A silo's data directory: the file <c>silo.state</c>, and the folders <c>seed</c> and <c>store</c>.</summary>
/// <remarks>Version 0.2.0 named the file <c>silo.json</c>. Such a file is renamed, because web and worker projects
/// publish every JSON file below them.</remarks>
internal sealed class SiloFolder : IExposureMemory
{
    /// <summary>Is among the data of a refusal whose setting contradicts the directory.</summary>
    public const string ConflictKey = "Orleans.Raft.FolderConflict";

    private const int Version = 1;
    private const string FileName = "silo.state";
    private const string OldFileName = "silo.json";

    private static readonly string[] OwnFiles =
        [$"/{FileName}", $"/{OldFileName}", "/silo.*.tmp", "/store/", "/seed*/*~*/", "/seed*/founders*"];

    private readonly string _path;
    private readonly string _suffix;
    private readonly bool _isKept;
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;
    private string _fileName;
    private volatile SiloMemory? _memory;
    private Exposure? _exposure;

    /// <exception cref="InvalidDataException">The file is damaged, or a newer program wrote it.</exception>
    /// <param name="isKept">If false, the silo stores no data, and the directory is neither read nor written.</param>
    /// <param name="instance">See <see cref="OrleansRaftSiloOptions.Instance"/>.</param>
    public SiloFolder(string path, bool isKept = true, int instance = 0)
    {
        _suffix = instance == 0 ? "" : $"-{instance}";
        _path = PathOf(path, instance);
        _isKept = isKept;
        _fileName = !File.Exists(Path.Combine(_path, FileName)) && File.Exists(Path.Combine(_path, OldFileName))
            ? OldFileName
            : FileName;
        string file = Path.Combine(_path, _fileName);
        if (!isKept || !File.Exists(file)) return;
        try
        {
            _memory = JsonSerializer.Deserialize(File.ReadAllBytes(file), MemoryJson.Default.SiloMemory);
            if (_memory is not { Version: Version, Name.Length: > 0 }
                || (_memory.LastRun is { } run && !MembershipRow.IsSilo(run)))
                throw new JsonException($"It does not describe a silo in format version {Version}.");
        }
        catch (JsonException failure)
        {
            throw new InvalidDataException($"{file} cannot be read: {failure.Message} If it is damaged, delete it and "
                + "set OrleansRaft:Name to the name that this silo had.", failure);
        }
    }

    public string Root => _path;

    public string SeedDirectory => Path.Combine(_path, "seed");

    public string StoreDirectory => Path.Combine(_path, "store");

    public bool HasStore => _memory is { HasStore: true };

    public bool HasServed => _memory is { HasStore: true, IsUnserved: false };

    public SiloAddress? LastRun => _memory?.LastRun is { } run ? SiloAddress.FromParsableString(run) : null;

    public Exposure? LastExposure
    {
        get
        {
            if (_memory is not { Exposure: null }) return _memory?.Exposure;
            bool wasOnLoopback = LastRun is { } run && IPAddress.IsLoopback(run.Endpoint.Address);
            return wasOnLoopback ? Exposure.Loopback : Exposure.Unknown;
        }
    }

    public DateTimeOffset? ClosableSince => _memory?.ClosableSince;

    /// <summary>The full path of an instance's directory.</summary>
    public static string PathOf(string path, int instance) =>
        Path.GetFullPath(instance == 0 ? path : Path.Combine(path, $"instance-{instance}"));

    /// <summary>Whether a silo has run in a directory.</summary>
    public static bool HasFile(string path) =>
        File.Exists(Path.Combine(path, FileName)) || File.Exists(Path.Combine(path, OldFileName));

    /// <summary>Whether a directory has the files of a silo with a store.</summary>
    public static bool HoldsStore(string path) => Directory.Exists(Path.Combine(path, "store")) && HasFile(path);

    public void Begin(Exposure exposure) => _exposure = exposure;

    public Task RememberAsync(Exposure exposure, DateTimeOffset? closableSince)
    {
        // A closed silo does not open while it runs, so a later call with another value has only been slow.
        lock (_lock) _exposure = exposure = _exposure == Exposure.Closed ? Exposure.Closed : exposure;
        return _memory is { } known && (known.Exposure, known.ClosableSince) != (exposure, closableSince)
            ? RememberAsync(known.Name, memory => memory with { ClosableSince = closableSince })
            : Task.CompletedTask;
    }

    /// <param name="configured">Null if the application has set no name.</param>
    public string ChooseName(string? configured)
    {
        if (configured is not null) configured += _suffix;
        // Version 0.4.0 added the suffix twice to a name from Orleans' options.
        if (configured is not null && _memory is { HasStore: true } && configured + _suffix == _memory.Name) return _memory.Name;
        if (configured is not null && _memory is { HasStore: true } && configured != _memory.Name)
        {
            OrleansConfigurationException refusal = OrleansRaftSiloOptions.Refuse(
                "Name", configured, $"'{_memory.Name}', the silo whose data is in {_path}");
            refusal.Data[ConflictKey] = true;
            throw refusal;
        }
        // Several silos without data may run on one host, and none has to wait until an earlier one is declared dead.
        return configured ?? _memory?.Name
            ?? Dns.GetHostName() + (_isKept ? _suffix : $"-{RandomNumberGenerator.GetHexString(8, lowercase: true)}");
    }

    /// <summary>Saves the silo's name and an optional change to the other fields. Durable on return.</summary>
    public Task RememberAsync(string name, Func<SiloMemory, SiloMemory>? change = null)
    {
        lock (_lock) return _writing = _isKept ? WriteAsync(_writing, name, change) : Task.CompletedTask;
    }

    /// <param name="earlier">The previous write, whose caller sees its failure.</param>
    private async Task WriteAsync(Task earlier, string name, Func<SiloMemory, SiloMemory>? change)
    {
        await Task.WhenAny(earlier);
        SiloMemory next = (_memory ?? new SiloMemory(Version, name)) with { Name = name, Exposure = _exposure };
        next = change?.Invoke(next) ?? next;
        await using var disk = new LocalDisk(_path);
        await PrepareAsync(disk);
        if (next == _memory) return;
        await using (IDiskFile file = await disk.OpenAsync($"{_fileName}.tmp", create: true))
            await file.WriteAndFlushAsync(0, JsonSerializer.SerializeToUtf8Bytes(next, MemoryJson.Default.SiloMemory));
        await disk.RenameAsync($"{_fileName}.tmp", _fileName);
        await disk.FlushDirectoryAsync("");
        _memory = next;
    }

    /// <summary>Creates the directory, and keeps its files from being committed or published.</summary>
    private async Task PrepareAsync(LocalDisk disk)
    {
        await disk.CreateDirectoryAsync("");
        GitIgnore.TryAdd(_path, OwnFiles);
        if (_fileName != OldFileName) return;
        await disk.RenameAsync(OldFileName, FileName);
        await disk.FlushDirectoryAsync("");
        _fileName = FileName;
    }
}

[JsonSerializable(typeof(SiloMemory))]
internal sealed partial class MemoryJson : JsonSerializerContext;
