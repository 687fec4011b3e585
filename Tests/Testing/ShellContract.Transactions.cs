using Xunit;

namespace Orleans.Raft.Testing;

public abstract partial class ShellContract
{
    [Fact]
    public async Task Stat_prints_a_version_that_grows_and_the_size()
    {
        await ExpectAsync(["stat k", "put k 12345"], "(nil)", "OK");
        long first = await VersionAsync("k", bytes: 5);
        await ExpectAsync(["append k 67"], "OK");
        long second = await VersionAsync("k", bytes: 7);
        await ExpectAsync(["del k", "stat k", "put k ''", "stat k --cf lock"], "OK", "(nil)", "OK", "(nil)");
        long third = await VersionAsync("k", bytes: 0);
        Assert.True(0 < first && first < second && second < third, $"{first}, {second}, {third}");
    }

    [Fact]
    public async Task A_write_that_requires_a_version_is_applied_only_at_that_version()
    {
        await ExpectAsync(["put k a --if-version 0"], "OK");
        long first = await VersionAsync("k", bytes: 1);
        await ExpectAsync(["put k b --if-version 0", $"put k b --if-version={first + 1}", $"put k c --if-version {first}"],
            $"MISMATCH version={first}", $"MISMATCH version={first}", "OK");
        long second = await VersionAsync("k", bytes: 1);
        await ExpectAsync(
            [$"del k --if-version {first}", "get k", "put k x --cf lock --if-version 0", $"del k --if-version {second}",
                $"del k --if-version {second}", $"put k d --if-version {second}", "del k --if-version 0", "get k",
                "get k --cf lock"],
            $"MISMATCH version={second}", "c", "OK", "OK", "MISMATCH version=0", "MISMATCH version=0", "OK", "(nil)", "x");
    }

    [Fact]
    public async Task A_key_with_a_time_to_live_says_how_much_is_left_until_it_is_written_again()
    {
        await ExpectAsync(["put k v --ttl 100000.5 --if-version 0", "get k"], "OK", "v");
        Assert.Matches(@"\Aversion=\d+ bytes=1 expires_in=\d+\.\d\z", Assert.Single(await LinesAsync("stat k")));
        await ExpectAsync(["put k w"], "OK");
        await VersionAsync("k", bytes: 1);
    }

    [Fact]
    public async Task A_transaction_writes_if_all_its_conditions_hold()
    {
        await ExpectAsync(["put ka 1"], "OK");
        long version = await VersionAsync("ka", bytes: 1);
        await ExpectAsync(
            [$"txn if ka 1 if-version ka {version} if kb (nil) if-version kb 0 put ka 2 put kb 3 del kc", "scan k l",
                "txn if ka 2 if kb 3", "txn del ka put ka 4", "txn if ka 4 del ka put kb 5 --cf default", "scan k l"],
            "OK", "ka\t2", "kb\t3", "(2 rows)", "OK", "OK", "OK", "kb\t5", "(1 rows)");
    }

    [Fact]
    public Task A_transaction_names_the_first_condition_that_does_not_hold_and_changes_nothing() => ExpectAsync(
        ["put ka 1", "txn if ka 1 if 'k b' 2 if ka 3 put ka 4", "txn if-version ka 0 put kb 4", "txn if ka (nil)",
            "txn if ka 1 put ka 2 if ka 2", "txn if kn '(nil)'", "txn if ka 1 put kb 1 --cf lock", "scan k l",
            "scan k l --cf lock"],
        "OK", "MISMATCH k b", "MISMATCH ka", "MISMATCH ka", "MISMATCH ka", "MISMATCH kn", "MISMATCH ka", "ka\t1",
            "(1 rows)", "(0 rows)");

    [Fact]
    public async Task Bad_versions_times_and_transactions_are_refused_and_change_nothing()
    {
        (string Line, string Code)[] bad =
        [
            ("stat", "BadArgument"), ("stat ''", "EmptyKey"), ("put k v --ttl 0", "BadOption"),
            ("put k v --ttl -1", "BadOption"), ("put k v --ttl soon", "BadOption"), ("put k v --ttl 1e3", "BadOption"),
            ("put '' v --ttl 1", "EmptyKey"), ("put k v --if-version -1", "BadOption"),
            ("put k v --if-version new", "BadOption"), ("del k --if-version 9223372036854775808", "BadOption"),
            ("del k --ttl 1", "UnknownOption"), ("txn", "BadArgument"), ("txn put", "BadArgument"),
            ("txn put k 1 put k", "BadArgument"), ("txn put k 1 if k", "BadArgument"),
            ("txn put k 1 if-version k", "BadArgument"), ("txn if-version k -1 put k 1", "BadArgument"),
            ("txn if-version k new put k 1", "BadArgument"), ("txn put k 1 move k", "BadArgument"),
            ("txn if '' (nil) put k 1", "EmptyKey"), ("txn put k 1 del ''", "EmptyKey"),
            ("watch a", "BadArgument"), ("watch a b --prefix a", "BadArgument"), ("watch b a", "BadArgument"),
            ("watch --limit 0", "BadOption"),
        ];
        foreach ((string line, string code) in bad) await ExpectErrorAsync(code, line);
        await ExpectAsync(["scan '' ''"], "(0 rows)");
    }

    [Fact]
    public Task Scan_takes_a_prefix() => ExpectAsync(
        [@"put a\xff 1", @"put a\xff\xff 2", @"put a\xfe 3", "put b 4", @"scan --prefix a\xff", "scan --prefix=a --reverse",
            "scan --prefix '' --limit 1", "scan --prefix c"],
        "OK", "OK", "OK", "OK", "a\\xff\t1", "a\\xff\\xff\t2", "(2 rows)", "a\\xff\\xff\t2", "a\\xff\t1", "a\\xfe\t3",
            "(3 rows)", "a\\xfe\t3", "(1 rows)", "(0 rows)");

    /// <summary>The version that <c>stat</c> prints for a key without a time to live.</summary>
    private async Task<long> VersionAsync(string key, int bytes)
    {
        string line = Assert.Single(await LinesAsync($"stat {key}"));
        Assert.Matches($@"\Aversion=\d+ bytes={bytes}\z", line);
        return long.Parse(Field($" {line}", "version"), System.Globalization.CultureInfo.InvariantCulture);
    }
}
