using System.Diagnostics;
using System.Text.Json.Nodes;
using Orleans.Raft.Bench;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>
/// Tests the cached startup profile, by running the program with the runtime setting that a published build has.
/// </summary>
public sealed class StartProfileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("start-profile-").FullName;

    private string Cache => Path.Combine(_folder, "orleans-raft");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_damaged_startup_profile_is_replaced_and_a_fresh_one_is_kept()
    {
        string file = Path.Combine(Directory.CreateDirectory(Cache).FullName, "embedded.start");
        await File.WriteAllBytesAsync(file, new byte[1000]);
        await PutAsync();
        byte[] recorded = await File.ReadAllBytesAsync(file);
        Assert.False(StartProfile.Unwrap(recorded).IsEmpty);
        await PutAsync();
        Assert.Equal(recorded, await File.ReadAllBytesAsync(file));
        Assert.Equal([file], Directory.GetFileSystemEntries(Cache));
    }

    [Fact]
    public void A_profile_that_lost_its_last_byte_is_refused_whatever_it_holds()
    {
        for (int last = 0; last <= byte.MaxValue; last++)
        {
            byte[] recording = [.. "a recording"u8, (byte)last];
            byte[] file = [.. recording, .. StartProfile.Checksum(recording)];
            Assert.Equal(recording, StartProfile.Unwrap(file).ToArray());
            Assert.True(StartProfile.Unwrap(file.AsSpan(..^1)).IsEmpty, $"The last byte of the recording is {last}.");
        }
    }

    [Fact]
    public async Task The_program_runs_if_the_cache_cannot_be_created()
    {
        await File.WriteAllTextAsync(Cache, "a file");
        await PutAsync();
        Assert.Equal("a file", await File.ReadAllTextAsync(Cache));
    }

    private async Task PutAsync()
    {
        string program = typeof(EmbeddedArguments).Assembly.Location;
        string settingsFile = Path.Combine(_folder, "runtimeconfig.json");
        JsonNode settings = JsonNode.Parse(File.ReadAllText(Path.ChangeExtension(program, "runtimeconfig.json")))!;
        settings["runtimeOptions"]!["configProperties"]!["Orleans.Raft.StartProfile"] = true;
        await File.WriteAllTextAsync(settingsFile, settings.ToJsonString());
        var start = new ProcessStartInfo("dotnet", ["exec", "--runtimeconfig", settingsFile, program, "--nodes", "1"])
        {
            WorkingDirectory = _folder,
            Environment = { ["XDG_CACHE_HOME"] = _folder, ["DOTNET_MultiCoreJitMinNumCpus"] = "1" },
        };
        Assert.Equal(["OK"], (await ChildProcess.RunAsync(start, "put a 1\n", TimeSpan.FromMinutes(2), default)).Lines);
    }
}
