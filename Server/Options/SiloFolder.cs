using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orleans.Raft.Seeds;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>The facts that a silo remembers from one run to the next.</summary>
/// <param name="LastRun">The address of the silo's latest run.</param>
/// <param name="HasStore">Whether the silo has been a node of a formed store. Then it never forms a new one.</param>
internal sealed record SiloMemory(int Version, string Name, string? LastRun = null, bool HasStore = false);

/// <summary>A silo's data directory: the file <c>silo.json</c>, and the folders <c>seed</c> and <c>store</c>.</summary>
internal sealed class SiloFolder
{
    private const int Version = 1;
    private const string FileName = "silo.json";

    private readonly string _path;
    private SiloMemory? _memory;

    /// <exception cref="InvalidDataException">The file is damaged, or a newer program wrote it.</exception>
    public SiloFolder(string path)
    {
        _path = Path.GetFullPath(path);
        string file = Path.Combine(_path, FileName);
        if (!File.Exists(file)) return;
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

    public string SeedDirectory => Path.Combine(_path, "seed");

    public string StoreDirectory => Path.Combine(_path, "store");

    public bool HasStore => _memory is { HasStore: true };

    public SiloAddress? LastRun => _memory?.LastRun is { } run ? SiloAddress.FromParsableString(run) : null;

    /// <param name="configured">Null if the application has set no name.</param>
    public string ChooseName(string? configured)
    {
        if (configured is not null && _memory is { HasStore: true } && configured != _memory.Name)
            throw OrleansRaftSiloOptions.Refuse("Name", configured,
                $"'{_memory.Name}', the silo whose data is in {_path}");
        return configured ?? _memory?.Name ?? Dns.GetHostName();
    }

    /// <summary>Saves the silo's name and an optional change to the other fields. Durable on return.</summary>
    public async Task RememberAsync(string name, Func<SiloMemory, SiloMemory>? change = null)
    {
        SiloMemory next = _memory is null ? new SiloMemory(Version, name) : _memory with { Name = name };
        next = change?.Invoke(next) ?? next;
        if (next == _memory) return;
        await using var disk = new LocalDisk(_path);
        await disk.CreateDirectoryAsync("");
        await using (IDiskFile file = await disk.OpenAsync($"{FileName}.tmp", create: true))
            await file.WriteAndFlushAsync(0, JsonSerializer.SerializeToUtf8Bytes(next, MemoryJson.Default.SiloMemory));
        await disk.RenameAsync($"{FileName}.tmp", FileName);
        await disk.FlushDirectoryAsync("");
        _memory = next;
    }
}

[JsonSerializable(typeof(SiloMemory))]
internal sealed partial class MemoryJson : JsonSerializerContext;
