using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests backup files with the embedded host.</summary>
public sealed class BackupCommandTests : ShellTests
{
    private readonly TemporaryCluster _cluster = new();

    [Fact]
    public async Task Damaged_or_truncated_backups_are_refused_and_an_intact_backup_can_be_piped()
    {
        await LinesAsync("batch put A 1 put z 2");
        (byte[] sound, _) = await RunBytesAsync("backup -\n"u8.ToArray());
        await LinesAsync("batch del A del z");
        List<byte[]> damaged = [[.. sound, 0]];
        for (int i = 0; i < sound.Length; i++)
            damaged.AddRange(sound[..i], [.. sound[..i], (byte)(sound[i] ^ 0x10), .. sound[(i + 1)..]]);
        foreach ((int number, byte[] bytes) in damaged.Index())
        {
            await File.WriteAllBytesAsync(PathOf($"{number}"), bytes);
            await ExpectErrorAsync("BadBackup", $"backup --verify {Quoted($"{number}")}");
            await ExpectErrorAsync("BadBackup", $"restore {Quoted($"{number}")}");
        }
        await ExpectAsync(["get A", "get ~orleans/restore"], "(nil)", "(nil)");

        Assert.Equal(0, (await RunBytesAsync([.. "restore -\n"u8, .. sound])).ExitCode);
        await ExpectAsync(["get A", "get z"], "1", "2");
    }

    [Fact]
    public async Task An_incremental_backup_covers_a_large_range_delete()
    {
        await LinesAsync($"batch {string.Join(' ', Enumerable.Range(0, 1500).Select(i => $"put k{i} 1"))} put z 1");
        await LinesAsync($"backup {Quoted("full")}\ndel --prefix k\nput k7 2\nbackup {Quoted("next")} --since {Quoted("full")}");
        Assert.Contains(" rows=1 deletions=0 ", (await LinesAsync($"backup --verify {Quoted("next")}"))[0]);
        await LinesAsync($"del --range '' ''\nrestore {Quoted("full")} {Quoted("next")}");
        await ExpectAsync(["scan '' '~'"], "k7\t2", "z\t1", "(2 rows)");
    }

    [Fact]
    public async Task Incremental_backups_hold_only_changes_and_are_restored_together_or_one_by_one()
    {
        await LinesAsync($"batch put A 1 put m 1 put z 1\nbackup {Quoted("full")}");
        await LinesAsync($"batch del A put b 2\nbackup {Quoted("second")} --since {Quoted("full")}");
        await LinesAsync($"batch del b put m 3\nbackup {Quoted("third")} --since {Quoted("second")}");
        Assert.Contains(" rows=1 deletions=1 ", (await LinesAsync($"backup --verify {Quoted("third")}"))[0]);
        await ExpectErrorAsync("BadArgument", $"backup {Quoted("full")} --since {Quoted("third")}");
        const string Rows = "stat A\nstat b\nstat m\nstat z";
        string[] expected = await LinesAsync(Rows);

        File.Move(PathOf("full"), PathOf("renamed"));
        await LinesAsync($"batch del m del z\nrestore {Quoted("third")}");
        Assert.Equal(expected, await LinesAsync(Rows));
        await LinesAsync($"batch del m del z\nrestore {Quoted("renamed")}");
        await LinesAsync($"restore {Quoted("second")} {Quoted("third")}");
        Assert.Equal(expected, await LinesAsync(Rows));

        await LinesAsync($"batch del m del z\nrestore {Quoted("renamed")}\nput m later");
        await ExpectErrorAsync("Refused", $"restore {Quoted("third")}");
        File.Delete(PathOf("second"));
        await ExpectErrorAsync("FileNotFound", $"restore {Quoted("third")}");
    }

    [Fact]
    public async Task A_failed_backup_keeps_the_existing_file_and_a_successful_one_makes_it_owner_only()
    {
        await File.WriteAllTextAsync(PathOf("old"), "old");
        await LinesAsync("put ~orleans/restore unfinished --allow-reserved");
        await ExpectErrorAsync("RestoreUnfinished", $"backup {Quoted("old")}");
        Assert.Equal("old", await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(Folder))));
        await LinesAsync($"del ~orleans/restore --allow-reserved\nbackup {Quoted("old")}");
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(PathOf("old")));
    }

    [Fact]
    public async Task A_queue_that_is_restored_by_its_prefix_into_a_younger_store_gets_new_rows_at_its_end()
    {
        await using var older = new TemporaryCluster();
        ShellHost source = await older.StartHostAsync();
        long last = 0;
        for (int i = 0; i < 50; i++) last = await source.Store.EnqueueAsync("mail/"u8.ToArray(), "old"u8.ToArray());
        using var input = new MemoryStream(Encoding.UTF8.GetBytes($"backup {Quoted("mail")}"));
        await new Shell.ShellSession(source.Store, older.Cluster, null, null, new()).RunAsync(input, Stream.Null);

        await LinesAsync($"restore {Quoted("mail")} --prefix mail/ --yes");
        var mail = new StoreQueue(Host.Store, "mail/");
        long added = await mail.EnqueueAsync("new"u8.ToArray());
        Assert.Equal(added, Assert.Single(await mail.ReadAsync(after: last).ToListAsync()).Sequence);
        Assert.Equal(51, await mail.CountAsync());
    }

    [Fact]
    public async Task An_empty_queue_gets_new_rows_after_the_restored_position_of_its_reader()
    {
        await using var older = new TemporaryCluster();
        ShellHost source = await older.StartHostAsync();
        long last = 0;
        for (int i = 0; i < 50; i++) last = await source.Store.EnqueueAsync("mail/rows/"u8.ToArray(), "old"u8.ToArray());
        await new StoreQueue(source.Store, "mail/rows/").TrimAsync(through: last);
        await source.Store.PutAsync("mail/reader", $"{last}");
        using var input = new MemoryStream(Encoding.UTF8.GetBytes($"backup {Quoted("mail")}"));
        await new Shell.ShellSession(source.Store, older.Cluster, null, null, new()).RunAsync(input, Stream.Null);

        await LinesAsync($"restore {Quoted("mail")} --prefix mail/ --yes");
        Assert.InRange(await new StoreQueue(Host.Store, "mail/rows/").EnqueueAsync("new"u8.ToArray()), last + 1, long.MaxValue);
    }

    [Fact]
    public async Task A_restore_of_a_prefix_that_fails_after_some_rows_does_not_claim_that_nothing_was_changed()
    {
        await LinesAsync($"batch {string.Join(' ', Enumerable.Range(0, 150).Select(i => $"put k{i} 1"))}");
        await LinesAsync($"backup {Quoted("full")}");
        using var input = new MemoryStream(Encoding.UTF8.GetBytes($"restore {Quoted("full")} --prefix k --yes"));
        using var output = new MemoryStream();

        await new Shell.ShellSession(new StoreOfOneCommit(Host.Store), _cluster.Cluster, null, null, new())
            .RunAsync(input, output);

        Assert.Matches("OutcomeUnknown.* stopped with 100 rows restored", Encoding.UTF8.GetString(output.ToArray()));
    }

    [Fact]
    public async Task Reserved_keys_are_exported_and_restored_as_their_table_says()
    {
        string[] keys = ["~orleans/backup/x", "~orleans/classes/x", "~orleans/indexes/s/aliases/x", "~orleans/locks/x"];
        foreach (string key in keys) await Host.Store.ForProviders().PutAsync(key, "1");
        await LinesAsync($"export {Quoted("rows.tsv")}\nbackup {Quoted("full")}");
        string exported = await File.ReadAllTextAsync(PathOf("rows.tsv"));
        Assert.Equal(keys[1..3], keys.Where(exported.Contains));

        await Host.Store.ForProviders().DeleteRangeAsync(KeyRange.Prefix("~orleans/"));
        await LinesAsync($"restore {Quoted("full")}");
        await ExpectAsync([.. keys.Select(key => $"get {key}")], "(nil)", "1", "1", "(nil)");
    }

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();

    private string Quoted(string name) => $"'{PathOf(name)}'";

    private sealed class StoreOfOneCommit(IKeyValueStore inner) : FakeStore(inner)
    {
        private int _commits;

        public override Task<TransactionResult> CommitAsync(
            StoreTransaction transaction, CancellationToken cancellationToken = default) => _commits++ == 0
            ? base.CommitAsync(transaction, cancellationToken)
            : throw new UnavailableException("The group has no leader.");
    }
}
