using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the file in which a silo remembers itself.</summary>
public sealed class SiloFolderTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("folder-").FullName;

    private string Data => Path.Combine(_root, "data");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_new_directory_has_no_file_that_a_project_would_publish()
    {
        await new SiloFolder(Data).RememberAsync("first");
        Assert.Equal([".gitignore", "silo.state"], Files());
        Assert.Equal("first", new SiloFolder(Data).ChooseName(null));
    }

    [Fact]
    public async Task The_file_of_the_second_release_is_renamed()
    {
        Directory.CreateDirectory(Data);
        await File.WriteAllTextAsync(Path.Combine(Data, "silo.json"), """{"Version":1,"Name":"first"}""");
        await new SiloFolder(Data).RememberAsync("first", memory => memory with { HasStore = true });
        Assert.Equal([".gitignore", "silo.state"], Files());
        Assert.True(new SiloFolder(Data).HasStore);
    }

    private string[] Files() => [.. Directory.GetFiles(Data).Select(file => Path.GetFileName(file)).Order()];
}
