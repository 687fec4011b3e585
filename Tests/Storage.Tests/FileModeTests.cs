using System.Runtime.Versioning;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>On Unix, only the owner of a data directory may read it.</summary>
public sealed class FileModeTests : IDisposable
{
    private const UnixFileMode OwnersFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnersDirectory = OwnersFile | UnixFileMode.UserExecute;
    private const UnixFileMode Everybody = UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private readonly string _scratch = Directory.CreateTempSubdirectory("orleans-raft-modes-").FullName;

    private string Data => Path.Combine(_scratch, "data");

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task New_files_and_directories_are_readable_only_by_their_owner()
    {
        await UseAsync();
        string[] files = Directory.GetFiles(Data, "*", SearchOption.AllDirectories);
        Assert.True(files.Length >= 5, string.Join(' ', files)); // Lock, identity, two segments, a snapshot.
        foreach (string file in files) Assert.Equal((file, OwnersFile), (file, File.GetUnixFileMode(file)));
        foreach (string directory in (string[])[Data, .. Directory.GetDirectories(Data, "*", SearchOption.AllDirectories)])
            Assert.Equal((directory, OwnersDirectory), (directory, File.GetUnixFileMode(directory)));
    }

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task An_existing_store_keeps_its_file_modes_and_opens()
    {
        await UseAsync();
        string[] files = Directory.GetFiles(Data, "*", SearchOption.AllDirectories);
        string[] directories = [Data, .. Directory.GetDirectories(Data, "*", SearchOption.AllDirectories)];
        foreach (string file in files) File.SetUnixFileMode(file, OwnersFile | Everybody);
        foreach (string directory in directories) File.SetUnixFileMode(directory, OwnersDirectory | Everybody);
        await using (var disk = new LocalDisk(Path.Combine(Data, "node-1")))
        {
            await using NodeStorage storage = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options);
            await storage.WriteFormationAsync(Content(200));
        }
        foreach (string file in files) Assert.Equal((file, OwnersFile | Everybody), (file, File.GetUnixFileMode(file)));
        foreach (string directory in directories)
            Assert.Equal((directory, OwnersDirectory | Everybody), (directory, File.GetUnixFileMode(directory)));
    }

    /// <summary>Makes a store two directories below an existing one, with every kind of file that a store may
    /// have.</summary>
    private async Task UseAsync()
    {
        await using var disk = new LocalDisk(Path.Combine(Data, "node-1"));
        await using NodeStorage storage = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options);
        IReplicaStorage replica = await storage.OpenReplicaAsync(G1, R1);
        for (ulong write = 1; write <= 12; write++) await LocalDiskTests.WriteAsync(replica, write, Entries(write, 1, bytes: 5000));
        await using ISnapshotWriter writer = await replica.CreateSnapshotAsync(Id(2));
        await writer.WriteAsync(Content(100));
        await replica.RecordSnapshotAsync(await writer.FinishAsync());
    }
}
