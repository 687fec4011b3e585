using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>Tests how another process finds the formation record of a store that is open.</summary>
public sealed class FormationSearchTests
{
    private readonly Machine _machine = new(segmentBytes: 32 << 10);

    [Fact]
    public async Task The_record_is_found_while_the_log_moves_it_to_newer_segments()
    {
        Assert.Null(await NodeStorage.FindFormationAsync(_machine.Disk));
        _machine.Open();
        Assert.Null(await NodeStorage.FindFormationAsync(_machine.Disk));
        _machine.Run(() => _machine.Storage.WriteFormationAsync(Content(200)).AsTask());
        Replica hot = _machine.OpenReplica(G1);
        ulong next = 1;
        var busy = new BusyDisk(_machine.Disk, () => next = RemovalTests.RunHot(_machine, hot, next, 5));
        for (int round = 0; round < 100; round++) Assert.Equal(Content(200), await NodeStorage.FindFormationAsync(busy));
        Assert.DoesNotContain("log/00000001.log", _machine.Disk.Files);
        Assert.True(busy.Missing > 0, "no segment was removed between the listing and the reading");
    }

    /// <summary>A disk that writes more to the log each time the search is about to open a file.</summary>
    private sealed class BusyDisk(IDisk disk, Action write) : IDisk
    {
        /// <summary>How many files were already gone when the search tried to open them.</summary>
        public int Missing { get; private set; }

        public string Description => disk.Description;

        public ValueTask<IReadOnlyList<string>> ListAsync(string directory) => disk.ListAsync(directory);

        public async ValueTask<IDiskFile> OpenAsync(string path, bool create)
        {
            write();
            if (!(await disk.ListAsync("log")).Append("store").Contains(Path.GetFileName(path))) Missing++;
            return await disk.OpenAsync(path, create);
        }

        public ValueTask<IAsyncDisposable> LockAsync(string path) => throw Changes(path);

        public ValueTask CreateDirectoryAsync(string path) => throw Changes(path);

        public ValueTask DeleteAsync(string path) => throw Changes(path);

        public ValueTask RenameAsync(string from, string to) => throw Changes(from);

        public ValueTask FlushDirectoryAsync(string path) => throw Changes(path);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private static InvalidOperationException Changes(string path) => new($"The search must leave {path} alone.");
    }
}
