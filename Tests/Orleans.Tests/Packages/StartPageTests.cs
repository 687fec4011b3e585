using System.Diagnostics;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs the manual's start page in one shell, as its reader does, in a folder outside the repository.</summary>
[Collection(DockerTests.Publishing)]
[Trait(Tier.Name, Tier.Thorough)]
public sealed partial class StartPageTests : IDisposable
{
    private const string Page = "docs/start/three-hosts.md";
    private const string StepMark = "#### next step\n";
    private const int DeadlineSeconds = 1500;

    private readonly string _root = Directory.CreateTempSubdirectory("start-").FullName;

    // The page uses the default ports. Loopback addresses of its own keep this test apart from all others.
    private readonly string _network = $"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(1, 255)}.";

    /// <summary>Takes the place of the user's home directory for NuGet's settings, its cache and tools.</summary>
    private string Home => Path.Combine(_root, "home");

    [Fact]
    public async Task Every_command_of_the_start_page_succeeds_and_prints_what_the_page_shows()
    {
        Step[] steps = [.. ReadSteps()];
        Assert.Contains(steps, step => step.Output != "");
        await PrepareHomeAsync();
        using var shell = ProgramProcess.Start(ShellFor(steps));
        (int exitCode, string output, string errors) = await shell.EndAsync(TimeSpan.FromSeconds(DeadlineSeconds + 30));
        string[] outputs = output.Split(StepMark)[1..];
        Assert.True(exitCode == 0 && outputs.Length == steps.Length, $"'{steps[Math.Max(outputs.Length - 1, 0)].Command}' "
            + $"ended with {exitCode}: {outputs.LastOrDefault()}{errors}{SiloLogs()}");
        // The page leaves out what the SDK prints.
        foreach ((Step step, string printed) in steps.Zip(outputs).Where(pair => pair.First.Output != ""))
            Assert.Equal(step, step with { Output = printed });
        Assert.Single(Directory.GetFiles(Path.Combine(_root, "empty", "app"), "*rocksdb*", SearchOption.AllDirectories));
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    /// <summary>Each command is a step. So is an example in C#, which goes into the last file that the text names.</summary>
    private IEnumerable<Step> ReadSteps()
    {
        string page = File.ReadAllText(Path.Combine(ProgramFiles.Repository!, Page))
            .Replace("127.0.0.", _network, StringComparison.Ordinal);
        foreach (Match block in Block().Matches(page))
        {
            (string language, string text) = (block.Groups[1].Value, block.Groups[2].Value);
            if (language == "powershell") continue;
            if (language == "csharp")
            {
                string file = SourceFile().Matches(page[..block.Index])[^1].Groups[1].Value;
                yield return new Step($"cat >{file} <<'END'\n{text}END", "");
                continue;
            }
            Assert.Equal(("console", text), (language, string.Concat(Command().Matches(text))));
            foreach (Match command in Command().Matches(text))
                yield return new Step(WithThisBuild(command.Groups[1].Value), command.Groups[2].Value);
        }
    }

    /// <summary>Packs the build that is being tested, under a version that no cache can hold.</summary>
    private string WithThisBuild(string command)
    {
        // Compiling ahead takes long, and needs packages that this machine may lack. Tests/template does it.
        if (command.StartsWith("dotnet publish ", StringComparison.Ordinal)) return $"{command} -p:PublishReadyToRun=false";
        if (!command.StartsWith("dotnet pack ", StringComparison.Ordinal)) return command;
        Assembly tests = typeof(StartPageTests).Assembly;
        return $"{command} --no-build -m:1 -c {tests.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration} "
            + $"-p:PackageVersion={tests.GetName().Version!.ToString(3)}.{Random.Shared.Next(1, int.MaxValue)} "
            + $"-p:NuspecOutputPath='{_root}/specifications/'";
    }

    /// <summary>Third-party packages are read from the machine's cache, so the test needs no network.</summary>
    private async Task PrepareHomeAsync()
    {
        using var query = ProgramProcess.Start(new ProcessStartInfo("dotnet", "nuget locals global-packages --list"));
        string cache = (await query.EndAsync()).Output.Split(':', 2)[1].Trim();
        string folder = Directory.CreateDirectory(Path.Combine(Home, ".nuget", "NuGet")).FullName;
        new XElement("configuration", new XElement("packageSources"), new XElement("fallbackPackageFolders",
                new XElement("add", new XAttribute("key", "machine"), new XAttribute("value", cache))))
            .Save(Path.Combine(folder, "NuGet.Config"));
    }

    private ProcessStartInfo ShellFor(Step[] steps)
    {
        var script = new StringBuilder("trap 'kill -9 $(jobs -p) 2>/dev/null; wait' EXIT\n");
        foreach (Step step in steps)
            script.Append($"printf '{StepMark}'\n{{ {step.Command}\n}} || exit\n");
        // At the deadline, timeout ends the shell and everything that it started, even if this process is gone.
        return new ProcessStartInfo("timeout", ["-s", "KILL", $"{DeadlineSeconds}", "bash", "-c", $"{script}"])
        {
            WorkingDirectory = Directory.CreateDirectory(Path.Combine(_root, "empty")).FullName,
            Environment =
            {
                ["REPO"] = ProgramFiles.Repository,
                ["PATH"] = $"{Home}/.dotnet/tools:{Environment.GetEnvironmentVariable("PATH")}",
                ["no_proxy"] = "*",
                // The silos would listen on 127.0.0.1.
                ["OrleansRaft__Address"] = $"{_network}1",
                ["DOTNET_CLI_HOME"] = Home,
                ["NUGET_PACKAGES"] = $"{Home}/.nuget/packages",
                ["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false",
                ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
                ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
                // An installed tool looks for the runtime in the system's folders and in DOTNET_ROOT.
                ["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../..")),
                // The compiler is several times slower if it is not allowed to optimize its hot code.
                ["DOTNET_TC_CallCounting"] = "1",
                ["MSBUILDDISABLENODEREUSE"] = "1",
            },
        };
    }

    private string SiloLogs() => string.Concat(Directory.GetFiles(Path.Combine(_root, "empty"), "*.log")
        .Select(log => $"\n{Path.GetFileName(log)} ends:\n{string.Join('\n', File.ReadLines(log).TakeLast(20))}"));

    [GeneratedRegex(@"^```(\w*)\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    // A command may continue after a backslash. The lines up to the next prompt are its output.
    [GeneratedRegex(@"^\$ ((?:.*\\\n)*.*)\n((?:[^$].*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex(@"`([\w/]+\.cs)`")]
    private static partial Regex SourceFile();

    private sealed record Step(string Command, string Output);
}
