using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Runs the body of a test in a process of its own, in a network namespace that has only loopback. The AWS SDK finds
/// made-up credentials there, and none of this machine's settings.
/// </summary>
internal static class OwnNetwork
{
    public const string AccessKey = "made-up", SecretKey = "a-made-up-secret";

    private static readonly string[] s_entrance =
    [
        "unshare", .. Environment.IsPrivilegedProcess ? [] : new[] { "--user", "--map-root-user" }, "--net",
        "sh", "-c", "ip link set lo up && exec \"$@\"", "sh",
    ];

    private static readonly Lazy<string?> s_obstacle = new(FindObstacle);

    /// <summary>Why tests cannot have such a network on this machine; null if they can.</summary>
    public static string? Obstacle => s_obstacle.Value;

    /// <param name="body">Must be a static lambda, because the other process has no state of this one.</param>
    public static async Task RunAsync(Func<Task> body)
    {
        DirectoryInfo home = Directory.CreateTempSubdirectory("own-network-");
        ProcessStartInfo start = ProgramFiles.Command(typeof(OwnNetwork).Assembly.Location,
            ["--body", body.Method.MetadataToken.ToString(CultureInfo.InvariantCulture)], s_entrance);
        foreach (string name in start.Environment.Keys.Where(IsOfThisMachine).ToList()) start.Environment.Remove(name);
        start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
        start.Environment["AWS_ACCESS_KEY_ID"] = AccessKey;
        start.Environment["AWS_SECRET_ACCESS_KEY"] = SecretKey;
        start.Environment["AWS_CONFIG_FILE"] = Path.Combine(home.FullName, "config");
        start.Environment["AWS_SHARED_CREDENTIALS_FILE"] = Path.Combine(home.FullName, "credentials");
        LifeLine.Tie(start);
        try
        {
            using ProgramProcess process = ProgramProcess.Start(start);
            (int code, string output, string errors) = await process.EndAsync(3 * RaftTestCluster.Deadline);
            Assert.True(code == 0 && output.Contains("The body has ended.", StringComparison.Ordinal), output + errors);
        }
        finally
        {
            home.Delete(recursive: true);
        }
    }

    private static bool IsOfThisMachine(string variable) => variable.StartsWith("AWS_", StringComparison.Ordinal)
        || variable.StartsWith("AZURE_", StringComparison.Ordinal)
        || variable.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase);

    private static string? FindObstacle()
    {
        const string Needs = "The test needs a network namespace";
        if (!OperatingSystem.IsLinux()) return $"{Needs}, which only Linux has.";
        try
        {
            using Process probe = Process.Start(
                new ProcessStartInfo(s_entrance[0], [.. s_entrance[1..], "true"]) { RedirectStandardError = true })!;
            string errors = probe.StandardError.ReadToEnd();
            probe.WaitForExit();
            return probe.ExitCode == 0 ? null : $"{Needs}: {errors.Trim().ReplaceLineEndings("; ")}";
        }
        catch (Win32Exception failure)
        {
            return $"{Needs}, but unshare cannot be started: {failure.Message}";
        }
    }
}

internal sealed class OwnNetworkFactAttribute : ProbingFactAttribute
{
    public override string? Probe() => OwnNetwork.Obstacle;
}
