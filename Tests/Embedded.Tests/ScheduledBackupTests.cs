using System.Security.Cryptography;
using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>What a silo does for each scheduled backup, with a real folder, and the commands that read it.</summary>
public sealed class ScheduledBackupTests : ShellTests
{
    private readonly TemporaryCluster _cluster = new();
    private ScheduleRecord _record = new(Guid.NewGuid());
    private Retention _keep = new(Age: null, Count: 100);
    private BackupKey? _key;
    private string? _locked;

    private string Place => PathOf("place");

    private string[] Files =>
        [.. Directory.GetFiles(Place, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    [Fact]
    public async Task A_chain_is_restored_as_of_its_end_or_of_an_earlier_time()
    {
        await LinesAsync("batch put A 1 put m 1 put z 1");
        Assert.Equal((true, 3), await BackUpAsync());
        await LinesAsync("batch del A put b 2");
        Assert.Equal((false, 2), await BackUpAsync());
        string time = $"{_record.Good!.Moment.UtcDateTime:O}";
        await LinesAsync("put m 3");
        Assert.Equal((false, 1), await BackUpAsync());
        Assert.Matches(
            "^(file .* restorable=yes .*\n){3}\\(3 backups\\)", (await RunAsync($"backups '{Place}'")).Output);
        Assert.Matches(
            "^backup store=.* kind=changes rows=1 .*\nchain .* files=3 ", (await RunAsync("backups")).Output);

        await LinesAsync($"del --range '' ''\nrestore '{Place}' --at {time}");
        await ExpectAsync(["scan '' '~'"], "b\t2", "m\t1", "z\t1", "(3 rows)");
        await LinesAsync($"del --range '' ''\nrestore '{Files[^1]}'");
        await ExpectAsync(["scan '' '~'"], "b\t2", "m\t3", "z\t1", "(3 rows)");
        await ExpectErrorAsync("FileNotFound", $"restore '{Place}' --at 2001-01-01T00:00Z");
    }

    [Fact]
    public async Task A_shortened_or_lost_full_backup_is_noticed_before_the_next_backup()
    {
        for (int i = 0; i < 2; i++) await BackUpAsync();
        using var place = new FolderPlace(Place);
        var taker = new BackupTaker(_cluster.Cluster.Client.ForProviders(), place, () => _key, _keep,
            TimeSpan.FromHours(1), TimeProvider.System);
        Assert.Null(await taker.FindDamageAsync(_record, default));
        await File.WriteAllBytesAsync(Files[0], (await File.ReadAllBytesAsync(Files[0]))[..^1]);
        Assert.Equal("BadBackup", (await taker.FindDamageAsync(_record, default))?.Failure?.Code);
        Assert.True((await BackUpAsync()).IsFull);
        Array.ForEach(Files, File.Delete);
        Assert.True(await taker.FindDamageAsync(_record, default) is { Failure.Code: "FileNotFound", Chains: [] });
    }

    [Fact]
    public async Task A_new_chain_begins_after_a_lost_file_or_a_new_key_and_old_chains_go_only_as_a_whole()
    {
        _keep = new Retention(Age: null, Count: 2);
        await LinesAsync("put a 1");
        for (int i = 0; i < 3; i++) Assert.Equal(i == 0, (await BackUpAsync()).IsFull);
        Assert.Equal(3, Files.Length);
        File.Delete(Files[1]);
        Assert.True((await BackUpAsync()).IsFull);
        _key = BackupKey.Parse([0xFF, .. new byte[31]]);
        Assert.True((await BackUpAsync()).IsFull);
        Assert.Equal(2, Files.Length);
    }

    [Fact]
    public async Task A_store_that_began_empty_removes_nothing_and_is_not_restored_by_mistake()
    {
        _keep = new Retention(Age: null, Count: 1);
        await LinesAsync("put a 1");
        await BackUpAsync();
        string first = Assert.Single(Files);
        await LinesAsync("del a");
        _record = new ScheduleRecord(Guid.NewGuid());
        Assert.Equal((true, 0), await BackUpAsync());
        Assert.Contains(first, Files);

        Assert.Contains("several stores", await ExpectErrorAsync("BadArgument", $"restore '{Place}'"));
        Assert.Contains("other files", await ExpectErrorAsync("FileNotFound", $"restore '{Folder}'"));
        await LinesAsync($"restore '{Path.GetDirectoryName(first)}'");
        await ExpectAsync(["get a"], "1");
    }

    [Fact]
    public async Task A_backup_from_the_future_neither_removes_history_nor_hides_or_misdates_later_backups()
    {
        _keep = new Retention(TimeSpan.FromDays(7), Count: null);
        await LinesAsync("put day monday");
        await BackUpAsync();
        string monday = Assert.Single(Files);
        await BackUpAsync();
        DateAMonthAhead(Files[1]);
        await LinesAsync("put day tuesday");
        await BackUpAsync();
        DateTimeOffset tuesday = _record.Good!.Moment;
        await LinesAsync("put day wednesday");
        await BackUpAsync();

        string[] listed = await LinesAsync($"backups '{Place}'");
        Assert.Equal((monday.Replace(@"\", @"\\"), $"{tuesday.UtcDateTime:s}Z", $"{_record.Good.Moment.UtcDateTime:s}Z", "(4 backups)"),
            (Field(listed[0], "path"), Field(listed[2], "taken"), Field(listed[3], "taken"), listed[4]));
        await ExpectDayAsync("wednesday", $"'{Place}'");
        await ExpectDayAsync("wednesday", $"'{Place}' --at {TimeProvider.System.GetUtcNow().UtcDateTime:O}");
        await ExpectDayAsync("tuesday", $"'{Place}' --at {tuesday.UtcDateTime:O}");
        Assert.Equal(4, Files.Length);
    }

    [Fact]
    public void A_pointer_of_an_earlier_version_is_no_backup_and_is_removed()
    {
        const string Id = "01a000000000" + "80000000000000000001", PointerId = "01a000000000" + "81000000000000000002";
        var backup = new PlacedFile($"20260101T000000.000Z-{Id}-full.bak", 1);
        var pointer = new PlacedFile($"20260815T000000.000Z-{PointerId}-since-{Id}.bak", 1);
        var catalog = new BackupCatalog([backup, pointer]);
        Assert.Equal(backup, Assert.Single(catalog.All).File);
        IReadOnlyList<StoredBackup> outdated =
            catalog.FindOutdated(new Retention(Age: null, Count: 5), catalog.All[0], TimeSpan.FromHours(1), default);
        Assert.Equal(pointer, Assert.Single(outdated).File);
    }

    [Fact]
    public async Task A_restored_store_comes_after_one_whose_last_backup_is_from_the_future()
    {
        await LinesAsync("put day monday");
        await BackUpAsync();
        DateAMonthAhead(Assert.Single(Files));
        await BackupRecords.Restore.WriteAsync(
            Host.Store.ForProviders(), new RestoreRecord(_record.Good!.Id, 1, true), default);
        _record = new ScheduleRecord(Guid.NewGuid());
        await LinesAsync("put day tuesday");
        await BackUpAsync();
        await ExpectDayAsync("tuesday", $"'{Place}'");
    }

    [Fact]
    public async Task A_backup_that_cannot_be_removed_keeps_its_chain_and_other_chains_go()
    {
        await LinesAsync("put a 1");
        for (int i = 0; i < 5; i++)
        {
            if (i is 2 or 4) _record = _record with { Good = null };
            await BackUpAsync();
        }
        string[] before = Files;
        (_keep, _locked) = (new Retention(Age: null, Count: 1), Path.GetFileName(before[1]));
        await BackUpAsync();
        Assert.Equal([before[0], before[1], before[4]], Files[..^1]);
        Assert.EndsWith(" not_removed=2", (await LinesAsync("backups"))[0]);
    }

    [Fact]
    public async Task A_place_that_fails_is_reported_and_used_again_when_it_works()
    {
        await File.WriteAllTextAsync(Place, "a file is in the way");
        for (int attempt = 1; attempt <= 2; attempt++)
        {
            await AttemptAsync();
            Assert.Equal(("FileFailed", attempt), (_record.Failure!.Code, _record.Failure.Attempts));
        }
        Assert.Contains(" failures=2 problem=", (await LinesAsync("status --health"))[^1]);
        File.Delete(Place);
        await BackUpAsync();
    }

    [Fact]
    public async Task An_encrypted_backup_hides_its_rows_and_refuses_a_wrong_key_and_any_changed_byte()
    {
        byte[] secret = RandomNumberGenerator.GetBytes(32);
        await File.WriteAllTextAsync(PathOf("key"), Convert.ToBase64String(secret) + "\r\n", Encoding.Unicode);
        await File.WriteAllBytesAsync(PathOf("other"), [0xFF, .. secret[1..].Reverse()]);
        _key = BackupKey.Parse(Encoding.ASCII.GetBytes(Convert.ToHexString(secret)));
        await LinesAsync("put secret-key secret-value");
        await BackUpAsync();
        await LinesAsync("del secret-key");
        byte[] sound = await File.ReadAllBytesAsync(Files[0]);
        Assert.DoesNotContain("secret", Encoding.Latin1.GetString(sound));

        await ExpectErrorAsync("BadKey", $"restore '{Place}'");
        await ExpectErrorAsync("BadKey", $"restore '{Place}' --key-file '{PathOf("other")}'");
        for (int i = 0; i < sound.Length; i++)
        {
            foreach (byte[] damaged in new[] { sound[..i], [.. sound[..i], (byte)(sound[i] ^ 1), .. sound[(i + 1)..]] })
            {
                await File.WriteAllBytesAsync(PathOf("damaged"), damaged);
                Assert.Matches("^ERR Bad(Key|Backup)",
                    (await RunAsync($"restore '{PathOf("damaged")}' --key-file '{PathOf("key")}'")).Output);
            }
        }
        await ExpectAsync(["get secret-key"], "(nil)");
        await LinesAsync($"restore '{Place}' --key-file '{PathOf("key")}'");
        await ExpectAsync(["get secret-key"], "secret-value");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(Encryption.SegmentBytes - 1)]
    [InlineData(Encryption.SegmentBytes)]
    [InlineData((2 * Encryption.SegmentBytes) + 5)]
    public async Task Encrypted_bytes_are_read_from_any_position_and_no_segment_can_be_dropped(int length)
    {
        BackupKey key = BackupKey.Parse([0xFF, .. new byte[31]])!;
        byte[] content = RandomBytes(new Random(length), length, length);
        await using var file = new FileStream(PathOf("file"), FileMode.Create);
        var encryptor = new Encryptor(key, bytes => file.WriteAsync(bytes));
        await encryptor.WriteAsync(content);
        await encryptor.CompleteAsync();
        foreach (int start in new[] { 0, length / 3, length })
            Assert.Equal(content[start..], await ReadAsync(start));
        if (length < Encryption.SegmentBytes) return;

        foreach (int rest in new[] { Encryption.StoredSegmentBytes, Encryption.TagBytes })
        {
            file.SetLength(Encryption.HeaderBytes + rest);
            await Assert.ThrowsAsync<BackupException>(() => ReadAsync(0));
        }

        async Task<byte[]> ReadAsync(int start)
        {
            IBackupBytes bytes = await DecryptedBytes.OpenAsync(new OpenFileBytes(file, "file"), key, default);
            byte[] read = new byte[bytes.Length - start];
            await bytes.ReadAsync(start, read, default);
            return read;
        }
    }

    [Fact]
    public async Task A_prefix_is_restored_with_new_versions_after_it_was_shown()
    {
        await LinesAsync("batch put p/a 1 put p/b 1 put p/c 1 put q 1 put ~orleans/x 1 --allow-reserved");
        await BackUpAsync();
        await LinesAsync("batch put p/a 2 del p/b put p/d 2 put q 2 put ~orleans/x 2 --allow-reserved");
        long before = (await Host.Store.ReadAsync("p/a"))!.Version;
        await using IAsyncEnumerator<Change> watch = Host.Store.WatchAsync(KeyRange.Prefix("p/b")).GetAsyncEnumerator();
        await watch.MoveNextAsync();

        Assert.Matches("^overwrites p/a\nbackup .* rows=3 missing=1 different=1 equal=1\nNothing was written",
            (await RunAsync($"restore '{Place}' --prefix p/")).Output);
        await ExpectAsync(["get p/a"], "2");
        await ExpectErrorAsync("BadArgument", $"restore '{Place}' --prefix ~orleans/x --yes");
        await LinesAsync($"restore '{Place}' --prefix p/ --yes\nrestore '{Place}' --prefix '~' --yes");

        await ExpectAsync(["get p/a", "get p/b", "get p/d", "get q", "get ~orleans/x"], "1", "1", "2", "2", "2");
        Assert.True((await Host.Store.ReadAsync("p/c"))!.Version > before);
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(ChangeKind.Put, watch.Current.Kind);
    }

    [Theory]
    [InlineData("90", 90)]
    [InlineData("5m", 300)]
    [InlineData("5 min", 300)]
    [InlineData("7d", 604_800)]
    [InlineData("00:05:00", 300)]
    [InlineData("1.00:00:00", 86_400)]
    [InlineData("24:00:00", null)]
    [InlineData("0", null)]
    [InlineData("5ms", null)]
    [InlineData("2147483647d", null)]
    public void A_period_is_understood_or_refused(string text, int? seconds) =>
        Assert.Equal(seconds, (int?)BackupTimes.ParseSpan(text)?.TotalSeconds);

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();

    private static void DateAMonthAhead(string file)
    {
        DateTime ahead = TimeProvider.System.GetUtcNow().UtcDateTime.AddMonths(1);
        File.SetLastWriteTimeUtc(file, ahead);
        string name = $"{ahead:yyyyMMdd'T'HHmmss.fff'Z'}-{Path.GetFileName(file).Split('-', 2)[1]}";
        File.Move(file, Path.Combine(Path.GetDirectoryName(file)!, name));
    }

    private async Task ExpectDayAsync(string day, string source)
    {
        await LinesAsync($"del day\nrestore {source} --prefix day --yes");
        await ExpectAsync(["get day"], day);
    }

    private async Task<(bool IsFull, long Rows)> BackUpAsync()
    {
        await AttemptAsync();
        Assert.Null(_record.Failure);
        return (_record.Good!.IsFull, _record.Good.Rows);
    }

    private async Task AttemptAsync()
    {
        var client = _cluster.Cluster.Client.ForProviders();
        // Groups tell their changes only at the newest feature level, which a count waits for.
        await client.CountAsync(KeyRange.All);
        await WriteRecordAsync();
        using var place = new LockingPlace(new FolderPlace(Place), _locked);
        _record = await new BackupTaker(client, place, () => _key, _keep, TimeSpan.FromHours(1), TimeProvider.System)
            .RunAsync(_record, default);
        await WriteRecordAsync();

        async Task WriteRecordAsync() => Assert.True(await BackupRecords.Schedule.TryWriteAsync(
            client, (await BackupRecords.Schedule.ReadAsync(client, default)).Stored, _record, default));
    }

    /// <summary>A place that refuses to remove one file.</summary>
    private sealed class LockingPlace(IBackupPlace inner, string? locked) : IBackupPlace
    {
        public string Describe(string name) => inner.Describe(name);

        public Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
            inner.ListAsync(folder, isDeep, token);

        public Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token) =>
            inner.ReadAsync(name, position, target, token);

        public Task PrepareAsync(string folder, bool mayCreate, CancellationToken token) =>
            inner.PrepareAsync(folder, mayCreate, token);

        public Task WriteAsync(
            string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
            inner.WriteAsync(name, fillAsync, token);

        public Task<PlacedFile?> FindAsync(string name, CancellationToken token) => inner.FindAsync(name, token);

        public Task<bool> TryCreateAsync(
            string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
            inner.TryCreateAsync(name, fillAsync, token);

        public Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token) =>
            inner.TryCreateAtOnceAsync(name, content, token);

        public Task DeleteAsync(string name, CancellationToken token) => Path.GetFileName(name) == locked
            ? throw new UnauthorizedAccessException("It is locked.")
            : inner.DeleteAsync(name, token);

        public void Dispose() => inner.Dispose();
    }
}
