namespace Orleans.Raft.Storage.Tests;

public sealed class GitIgnoreTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("ignore-").FullName;

    private string FilePath => Path.Combine(_directory, ".gitignore");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Nodes_that_share_a_directory_each_add_their_folder_once()
    {
        Parallel.For(0, 12, i => Assert.True(GitIgnore.TryAdd(_directory, $"/node-{i % 3}/")));
        Assert.Equal(["/.gitignore", "/node-0/", "/node-1/", "/node-2/"], File.ReadAllLines(FilePath).Order());
    }

    [Fact]
    public void The_developers_own_file_keeps_its_lines_and_stays_in_git()
    {
        File.WriteAllText(FilePath, "/store/\r\n*.db");
        Assert.True(GitIgnore.TryAdd(_directory, "/store/", "/silo.state"));
        Assert.Equal("/store/\r\n*.db\n/silo.state\n", File.ReadAllText(FilePath));
    }

    [Fact]
    public void A_file_that_cannot_be_written_is_no_error()
    {
        Directory.CreateDirectory(FilePath);
        Assert.False(GitIgnore.TryAdd(_directory, "/store/"));
    }
}
