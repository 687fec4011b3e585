using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>Tests a storage whose real files are deleted while it is open.</summary>
public sealed class DeletedFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("deleted-").FullName;
    private readonly VirtualTime _time = new();

    private string Data => Path.Combine(_root, "data");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    // Windows moves neither a locked file nor a folder with open files.
    [Theory]
    [UnixData("")]
    [UnixData("log")]
    [InlineData("log/00000001.log")]
    [InlineData("store")]
    [UnixData("lock")]
    public async Task No_write_is_acknowledged_after_a_file_was_found_missing(string path)
    {
        await using var disk = new LocalDisk(Data);
        await using NodeStorage storage = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options with { Time = _time });
        await storage.WriteFormationAsync(new byte[1]);
        Assert.Null(await disk.FindMissingAsync());
        Directory.Move(Path.Combine(Data, path), Path.Combine(_root, "trash"));

        _time.Advance(DirectoryWatch.Period);
        Assert.True(SpinWait.SpinUntil(() => storage.Failure is not null, TimeSpan.FromMinutes(3)));
        DiskException failure =
            await Assert.ThrowsAsync<DiskException>(async () => await storage.RewriteFormationAsync(new byte[1]));
        Assert.Equal(DiskFailure.NotFound, failure.Failure);
    }

    [Fact]
    public async Task The_storages_own_renames_and_deletions_are_no_loss()
    {
        await using var disk = new LocalDisk(Data);
        await using IAsyncDisposable held = await DataDirectory.LockAsync(disk);
        await (await disk.OpenAsync("a", create: true)).DisposeAsync();
        await disk.RenameAsync("a", "b");
        Assert.Null(await disk.FindMissingAsync());
        await disk.DeleteAsync("b");
        Assert.Null(await disk.FindMissingAsync());
    }

    [LinuxFact]
    public async Task A_directory_that_was_replaced_by_a_copy_is_noticed_on_Linux()
    {
        await using var disk = new LocalDisk(Data);
        await using IAsyncDisposable held = await DataDirectory.LockAsync(disk);
        Directory.Delete(Data, recursive: true);
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Data).FullName, "lock"), "");
        Assert.NotNull(await disk.FindMissingAsync());
    }
}
