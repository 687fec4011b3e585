using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell.Tests;

/// <summary>What the commands for keys and files report to the audit log.</summary>
public sealed class AuditTests
{
    private readonly FakeCluster _cluster = new();
    private readonly Reports _reports = new();

    [Fact]
    public async Task A_deleted_range_is_reported_and_a_deleted_key_is_not()
    {
        await RunAsync("del a\ndel --prefix users/\ndel --range a '' --cf lock\ndel --prefix ''");
        Assert.Equal(["del --prefix: done: cf=default prefix=users/", "del --range: done: cf=lock start=a end="],
            _reports.Lines);
    }

    [Fact]
    public async Task An_import_reports_its_path_only_if_that_names_a_file()
    {
        string file = Path.GetTempFileName();
        try
        {
            await RunAsync($"import https://example.invalid/rows.tsv?token=secret\nimport '{file}'");
            Assert.Equal(2, _reports.Lines.Count);
            Assert.Matches("^import: File(NotFound|Failed): a missing file$", _reports.Lines[0]);
            Assert.Equal($"import: done: {file}", _reports.Lines[1]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private Task<int> RunAsync(string lines) =>
        new ShellSession(_cluster, _cluster, null, null, new() { Log = TextWriter.Null }) { AuditLog = _reports }
            .RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(lines)), Stream.Null);

    private sealed class Reports : IAuditLog
    {
        public List<string> Lines { get; } = [];

        public void ActAs(string user) => Assert.Equal(ShellContext.User, user);

        public Task<string?> ReportAsync(AuditedAction action)
        {
            Lines.Add($"{action.Name}: {action.Outcome}: {Encoding.UTF8.GetString(action.Target)}");
            return Task.FromResult<string?>(null);
        }
    }
}
