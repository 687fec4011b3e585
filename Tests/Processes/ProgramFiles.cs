using System.Diagnostics;

namespace Orleans.Raft.Processes;

/// <summary>Where our programs are, and how they are started.</summary>
public static class ProgramFiles
{
    /// <summary>The folder of the repository that this was built in; null if it runs elsewhere.</summary>
    public static string? Repository
    {
        get
        {
            DirectoryInfo? root = new(AppContext.BaseDirectory);
            while (root is not null && !File.Exists(Path.Combine(root.FullName, "Orleans.Raft.sln"))) root = root.Parent;
            return root?.FullName;
        }
    }

    /// <summary>
    /// Finds a program's assembly in its own output folder for the same configuration, or else beside this assembly.
    /// The latter is only a fallback, because it may lack dependencies that this process gets from its framework.
    /// </summary>
    /// <param name="project">Such as <c>Silo</c>.</param>
    /// <exception cref="FileNotFoundException">It is not built.</exception>
    public static string Find(string project)
    {
        string file = $"Orleans.Raft.{project}.dll";
        string bin = Path.DirectorySeparatorChar + "bin" + Path.DirectorySeparatorChar;
        int at = AppContext.BaseDirectory.LastIndexOf(bin, StringComparison.Ordinal);
        if (at >= 0 && Repository is { } root)
        {
            string output = AppContext.BaseDirectory[(at + 1)..];
            foreach (string folder in new[] { "", "Tests", "samples" })
            {
                string built = Path.Combine(root, folder, project, output, file);
                if (File.Exists(built)) return built;
            }
        }
        string beside = Path.Combine(AppContext.BaseDirectory, file);
        // Check both files: the build copies only one of them if a program is built but not referenced.
        if (File.Exists(beside) && File.Exists(Path.ChangeExtension(beside, ".runtimeconfig.json"))) return beside;
        throw new FileNotFoundException($"{file} is neither in {AppContext.BaseDirectory} nor built in the same "
            + "configuration; run: dotnet build Orleans.Raft.sln -c Release");
    }

    /// <summary>Finds a program's assembly in a checkout of a release.</summary>
    /// <exception cref="FileNotFoundException">It is not built.</exception>
    public static string OfRelease(string folder, string project)
    {
        string path = Path.GetFullPath($"{folder}/{project}/bin/Release/net10.0/Orleans.Raft.{project}.dll");
        return File.Exists(path) ? path
            : throw new FileNotFoundException($"{path} is missing; run: dotnet build {folder}/{project} -c Release");
    }

    /// <summary><c>dotnet ASSEMBLY ARGUMENTS</c>.</summary>
    /// <param name="entrance">A command prefix that runs the program elsewhere; null to run it here.</param>
    public static ProcessStartInfo Command(string assembly, IEnumerable<string> arguments,
        IReadOnlyList<string>? entrance = null)
    {
        // Under Wine there is no dotnet.exe, only each program's own launcher.
        string launcher = Path.ChangeExtension(assembly, ".exe");
        string[] program = OperatingSystem.IsWindows() && File.Exists(launcher) ? [launcher] : ["dotnet", assembly];
        string[] command = [.. entrance ?? [], .. program, .. arguments];
        return new ProcessStartInfo(command[0], command[1..]);
    }
}
