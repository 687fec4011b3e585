using Xunit;

namespace Orleans.Raft.Testing;

/// <summary>Finds other makers' programs. <c>./test --all</c> fetches them, and adds them to the path.</summary>
public static class InstalledProgram
{
    /// <summary>In CI, a test fails if its reason to be skipped contains this text.</summary>
    public const string IsMissing = "is not installed";

    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);

    /// <summary>The reason to skip a test that needs a program; null if the program is there.</summary>
    public static string? WhyNot(string program) => Find(program) is null ? $"{program} {IsMissing}." : null;
}

/// <summary>A test that is skipped if a program is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute(string program) => (Program, Skip) = (program, InstalledProgram.WhyNot(program));

    public string Program { get; }
}
