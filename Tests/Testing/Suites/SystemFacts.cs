using System.Reflection;
using Orleans.Raft.Node;
using Xunit;
using Xunit.Sdk;

namespace Orleans.Raft.Testing;

/// <summary>A test that is skipped on any system but Linux.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LinuxFactAttribute : FactAttribute
{
    /// <param name="program">The test is also skipped if this program is not installed.</param>
    public LinuxFactAttribute(string? program = null)
    {
        Program = program;
        Skip = Obstacle ?? (program is null ? null : InstalledProgram.WhyNot(program));
    }

    public string? Program { get; }

    internal static string? Obstacle => OperatingSystem.IsLinux() ? null : "The test needs Linux.";
}

/// <inheritdoc cref="LinuxFactAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute() => Skip = LinuxFactAttribute.Obstacle;
}

/// <summary>A test that is skipped on Windows.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class UnixFactAttribute : FactAttribute
{
    public UnixFactAttribute() => Skip = OperatingSystem.IsWindows() ? "The test needs Unix." : null;
}

/// <inheritdoc cref="UnixFactAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
public sealed class UnixTheoryAttribute : TheoryAttribute
{
    public UnixTheoryAttribute() => Skip = new UnixFactAttribute().Skip;
}

/// <summary>A row of a theory that is left out on Windows.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class UnixDataAttribute(params object[] row) : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => OperatingSystem.IsWindows() ? [] : [row];
}

/// <summary>A test that runs only on Windows. <c>Tests/Platforms/run</c> runs it under Wine.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WindowsFactAttribute : FactAttribute
{
    public WindowsFactAttribute() => Skip = OperatingSystem.IsWindows() ? null : "The test needs Windows.";
}

/// <summary>
/// A test that is skipped if a probe of the machine fails. xunit creates the attributes of all tiers, so the probe waits
/// until the test is about to run.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public abstract class ProbingFactAttribute : FactAttribute
{
    /// <summary>The reason to skip the test; null if it can run.</summary>
    public abstract string? Probe();
}
