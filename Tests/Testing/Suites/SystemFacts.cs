using Xunit;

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
    public UnixFactAttribute() => Skip = OperatingSystem.IsWindows() ? "The test needs the files of Unix." : null;
}
