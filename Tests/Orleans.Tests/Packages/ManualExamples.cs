using System.Text.RegularExpressions;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Makes one project of all C# examples in the README and the manual of a checkout.</summary>
/// <remarks>What the examples take for given is declared in <c>manual-surroundings.txt</c>.</remarks>
internal static partial class ManualExamples
{
    private static readonly string[] s_ownPackages =
    [
        "Server", "Client", "Embedded", "Streaming", "Journaling", "EventSourcing", "Migration.Azure",
        "Migration.Redis", "Web", "Testing", "Aspire.Hosting",
    ];

    private static readonly string[] s_otherPackages =
    [
        "Aspire.Hosting.Testing", "Microsoft.AspNetCore.Mvc.Testing", "Microsoft.Extensions.Caching.Hybrid",
        "Nerdbank.MessagePack", "Npgsql",
    ];

    /// <summary>Returns the path of the project file.</summary>
    /// <param name="version">The version of our packages.</param>
    public static string WriteProject(string checkout, string version)
    {
        string folder = Directory.CreateDirectory(Path.Combine(checkout, "Manual")).FullName;
        string surroundings = File.ReadAllText(
            Path.Combine(ProgramFiles.Repository!, "Tests", "Orleans.Tests", "Packages", "manual-surroundings.txt"));
        File.WriteAllText(Path.Combine(folder, "Surroundings.cs"), surroundings);
        string givenUsings = Example().Match($"```csharp\n{surroundings}```").Groups["usings"].Value;
        string[] pages = Directory.GetFiles(Path.Combine(checkout, "docs"), "*.md", SearchOption.AllDirectories);
        int count = 0;
        foreach (string page in pages.Append(Path.Combine(checkout, "README.md")))
        {
            string text = File.ReadAllText(page);
            foreach (Match example in Example().Matches(text))
                File.WriteAllText(Path.Combine(folder, $"{++count}.cs"), SourceOf(page, text, example, givenUsings));
        }
        Assert.InRange(count, 70, int.MaxValue);

        string project = Path.Combine(folder, "Manual.csproj");
        File.WriteAllText(project, $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <OutputType>Library</OutputType>
                <NoWarn>$(NoWarn);ORLEANSEXP005</NoWarn>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Orleans.Raft.{string.Join(";Orleans.Raft.", s_ownPackages)}"
                                  VersionOverride="{version}" />
                <PackageReference Include="{string.Join(';', s_otherPackages)}" />
              </ItemGroup>
            </Project>
            """);
        return project;
    }

    /// <summary>An example has statements, and then types. One that shows its usings gets no others.</summary>
    private static string SourceOf(string page, string text, Match example, string givenUsings)
    {
        string source = $$"""
            {{(example.Groups["usings"].Length > 0 ? Located("usings") : givenUsings)}}
            namespace Manual.Page_{{Path.GetFileNameWithoutExtension(page).Replace('-', '_')}};

            internal abstract class Example{{example.Index}} : Given
            {
                public async Task RunAsync(string[] args)
                {
            {{Located("statements")}}
                }
            }
            {{Located("types")}}
            """;
        // This call of Microsoft's API in the manual of 0.7.0 has never compiled: it chooses the wrong overload.
        source = source.Replace("new() { SlidingExpiration",
            "new DistributedCacheEntryOptions { SlidingExpiration", StringComparison.Ordinal);
        // The manual leaves out bodies, and the options of other providers.
        return source.Replace("{ ... }", "{ }", StringComparison.Ordinal)
            .Replace("...)", "\"\")", StringComparison.Ordinal);

        // The compiler's errors then name the page's lines.
        string Located(string part) => $"#line {text.AsSpan(0, example.Groups[part].Index).Count('\n') + 1} "
            + $"\"{page}\"\n{example.Groups[part].Value}#line default";
    }

    [GeneratedRegex(@"```csharp\n(?<usings>(?:using [\w.]+;\n)*)(?<statements>.*?)"
        + @"(?<types>^(?:public |partial |\[[A-Z]).*?)?^ *```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Example();
}
