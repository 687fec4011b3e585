using System.Text.RegularExpressions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Makes an application of each C# example of the README, with the template and packages that it names.</summary>
/// <remarks>What an example takes for given is declared here, without a using that its reader would lack.</remarks>
internal static partial class ReadmeExamples
{
    private const string GivenTypes = "public interface ICounter : Orleans.IGrainWithStringKey { Task<int> Add(); }";

    public static PackageUser[] Read(string path)
    {
        string readme = File.ReadAllText(path).ReplaceLineEndings("\n");
        return [.. Example().Matches(readme).Select(example =>
        {
            Group usings = example.Groups["usings"], body = example.Groups["body"];
            return new PackageUser($"ReadmeLine{LineOf(example)}", TemplateOf(body.Value), PackagesOf(body.Value),
                Located(usings) + Located(body) + GivenTypes);
        })];

        static bool IsClient(string code) => code.Contains("UseOrleansClient", StringComparison.Ordinal);

        string TemplateOf(string code) => Assert.Single(Find(IsClient(code) ? ClientTemplate() : Template()));

        string[] PackagesOf(string code) => Find(IsClient(code) ? ClientPackage() : AddedPackage());

        string[] Find(Regex sentence)
        {
            Assert.True(sentence.IsMatch(readme), $"The README no longer says /{sentence}/.");
            return [.. sentence.Matches(readme).Select(found => found.Groups[1].Value)];
        }

        // The compiler's errors then name the README's lines.
        string Located(Group code) => $"#line {LineOf(code)} \"{path}\"\n{code.Value}#line default\n";

        int LineOf(Group text) => readme.AsSpan(0, text.Index).Count('\n') + 1;
    }

    [GeneratedRegex(@"```(?:csharp|cs|[cC]#)\n(?<usings>(?:using [\w.]+;\n)*)(?<body>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    [GeneratedRegex(@"dotnet new (\w+) -o")]
    private static partial Regex ClientTemplate();

    [GeneratedRegex(@"to a project from\s+`dotnet new (\w+)")]
    private static partial Regex Template();

    [GeneratedRegex(@"dotnet add PATH.* package Orleans\.Raft\.([\w.]+)")]
    private static partial Regex AddedPackage();

    [GeneratedRegex(@"dotnet add ""[^""]+"" package Orleans\.Raft\.([\w.]+)")]
    private static partial Regex ClientPackage();
}
