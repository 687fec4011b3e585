using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell.Tests;

public sealed class CompletionTests
{
    private readonly FakeCluster _cluster = new();

    [Theory]
    [InlineData("help rem\t", "help reminders ")]
    [InlineData("scan --pr\t", "scan --prefix ")]
    [InlineData("nodes -\tj\t", "nodes --json ")]
    [InlineData("get k --cf lock --c\t", "get k --cf lock --consistency ")]
    [InlineData("get k --cf l\t", "get k --cf lock ")]
    [InlineData("get k --cf=l\t", "get k --cf=lock ")]
    [InlineData("get -- --r\t", "get -- --r")]
    [InlineData("state list t --l\t", "state list t --limit ")]
    [InlineData("state get t --l\t", "state get t --l")]
    [InlineData("state erase-\t", "state erase-history ")]
    [InlineData("state query i --r\t", "state query i --reverse ")]
    [InlineData("state count i --r\t", "state count i --r")]
    [InlineData("state get t k --version --j\t", "state get t k --version --json ")]
    [InlineData("state restore t k --version --j\t", "state restore t k --version --j")]
    [InlineData("txn if a 1 del b p\t", "txn if a 1 del b put ")]
    [InlineData("txn if a p\t", "txn if a p")]
    [InlineData("kill \t2\t", "kill node-2 ")]
    [InlineData("node drain --undo n\t", "node drain --undo node-")]
    [InlineData("node add n\t", "node add n")]
    [InlineData("move \t1 \t1 \t", "move g1 node-1 node-")]
    [InlineData("wait --without \t", "wait --without node-")]
    [InlineData("statu --json\u21e4\u2192\u2192\u2192\u2192\u2192\tx", "status x--json")]
    [InlineData("# statu\t", "# statu")]
    [InlineData("kill \\q\t", "kill \\q")]
    public void Tab_completes_the_word_before_the_cursor(string keys, string line) => Assert.Equal(line, Type(keys));

    [Fact]
    public async Task Grain_types_come_from_the_store()
    {
        Assert.Equal("state list ", Type("state list \t"));
        foreach (string type in (string[])["counter", "cart"])
            await _cluster.PutAsync($"~orleans/grains/service/provider/{type}/state/000/key", "");
        Assert.Equal("state list counter ", Type("state list \to\t"));
    }

    [Fact]
    public void A_cluster_that_fails_leaves_the_line_as_it_is()
    {
        _cluster.Status = () => throw new UnavailableException("nobody is there");
        Assert.Equal("kill n", Type("kill n\t"));
    }

    [Fact]
    public void A_cluster_that_never_answers_leaves_the_line_as_it_is()
    {
        var time = new ManualTime();
        time.FireTimersOnceCreated();
        _cluster.Status = () => new TaskCompletionSource<ClusterStatus>().Task;
        Assert.Equal("kill n", Type("kill n\t", time));
    }

    [Theory]
    [InlineData("a b", "kill a", "kill \"a b\" ")]
    [InlineData("a b", "kill 'a ", "kill \"a b\" ")]
    [InlineData("a\e[2J\u009b\u202e", "kill a", @"kill a\x1b[2J\xc2\x9b\xe2\x80\xae ")]
    [InlineData("--help", "kill ", "kill \"--help\" ")]
    public void A_name_is_inserted_as_one_types_it(string name, string typed, string line) => Assert.Equal(line,
        new ScriptedTerminal($"{typed}\t\n").CreateEditor(_ => [Encoding.UTF8.GetBytes(name)]).ReadLine("> "));

    [Fact]
    public void Several_names_are_listed_with_escapes_and_up_to_a_limit()
    {
        byte[][] names = [.. Enumerable.Range(100, 150).Select(number => Encoding.UTF8.GetBytes($"{number}\e]0;\a"))];
        var terminal = new ScriptedTerminal("kill \t\n", width: 40);
        Assert.Equal("kill ", terminal.CreateEditor(_ => names).ReadLine("> "));
        Assert.Contains("\r\n100\\x1b]0;\\x07  101\\x1b]0;\\x07\r\n", terminal.Written);
        Assert.Contains("\r\nand 50 more\r\n", terminal.Written);
        Assert.DoesNotContain('\a', terminal.Written);
    }

    private string? Type(string keys, TimeProvider? time = null)
    {
        var context = new ShellContext(_cluster, _cluster, null, null,
            new ShellOptions { TimeProvider = time ?? new StoppedTime() }, new PlainOutput(Stream.Null));
        return new ScriptedTerminal(keys + "\n").CreateEditor(new ClusterNames(context).Find).ReadLine("> ");
    }
}
