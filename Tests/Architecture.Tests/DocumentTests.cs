using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Tests/safety.md and Tests/parity.md may name only code and tests that exist.</summary>
public sealed partial class DocumentTests
{
    private static readonly TestSources Tests = TestSources.Read();
    private static readonly DeclaredNames Product = new();

    public static TheoryData<string> Documents => ["Tests/safety.md", "Tests/parity.md"];

    [Theory, Trait(Tier.Name, Tier.All)]
    [MemberData(nameof(Documents))]
    public void Every_test_named_in_the_documents_exists(string document)
    {
        List<string> missing = [];
        int named = 0;
        foreach ((int line, string[] cells) in Rows(document))
        {
            foreach (string name in Quoted(cells[^1]))
            {
                named++;
                if (!Tests.Knows(name) && !Path.Exists(Repository.PathOf(name)))
                    missing.Add($"{document}:{line}: {name}");
            }
        }
        Assert.Empty(missing);
        Assert.True(named > 50, $"only {named} tests are named: the tables are not read");
    }

    /// <summary>A row either names a test or says why there is none.</summary>
    [Theory]
    [MemberData(nameof(Documents))]
    public void Every_row_names_a_test_or_says_why_not(string document)
    {
        foreach ((int line, string[] cells) in Rows(document))
        {
            bool says = Quoted(cells[^1]).Any() || cells[^1].StartsWith("none", StringComparison.Ordinal);
            Assert.True(says, $"{document}:{line} names no test: {cells[^1]}");
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void All_code_named_in_the_safety_rules_exists()
    {
        List<string> missing = [];
        foreach ((int line, string[] cells) in Rows("Tests/safety.md"))
        {
            foreach (string name in Quoted(cells[1]))
            {
                if (!Path.Exists(Repository.PathOf(name)) && !Product.Contains(name))
                    missing.Add($"Tests/safety.md:{line}: {name}");
            }
        }
        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("RaftNode.Tick", true)]
    [InlineData("RaftNode._votedFor", true)]
    [InlineData("MergeState.Last", true)]
    [InlineData("RaftNode.Votes.cs", true)]
    [InlineData("RaftLog.Tick", false)]
    [InlineData("RaftNode.Votes", false)]
    [InlineData("Tick", false)]
    public void A_member_name_is_accepted_only_with_its_declaring_type(string name, bool exists) =>
        Assert.Equal(exists, Product.Contains(name));

    /// <summary>The rows of all tables, without their headers.</summary>
    private static IEnumerable<(int Line, string[] Cells)> Rows(string document)
    {
        string[] lines = File.ReadAllLines(Repository.PathOf(document));
        bool inTable = false;
        for (int i = 0; i < lines.Length; i++)
        {
            if (!lines[i].StartsWith('|')) inTable = false;
            else if (lines[i].StartsWith("|---", StringComparison.Ordinal)) inTable = true;
            else if (inTable)
                yield return (i + 1, [.. lines[i].Trim().Trim('|').Split(" | ").Select(cell => cell.Trim())]);
        }
    }

    private static IEnumerable<string> Quoted(string cell) =>
        InBackticks().Matches(cell).Select(match => match.Groups[1].Value);

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex InBackticks();

    /// <summary>The tests, test classes and source files below <c>Tests</c>.</summary>
    private sealed partial class TestSources
    {
        private readonly HashSet<string> _files = [];
        private readonly HashSet<string> _classes = [];
        private readonly HashSet<string> _tests = [];

        public static TestSources Read()
        {
            var found = new TestSources();
            foreach (string file in Repository.Sources("Tests")) found.Add(file);
            return found;
        }

        /// <summary>Accepts a test with or without its class, a test class, or the end of a file's path.</summary>
        public bool Knows(string name) => _tests.Contains(name) || _classes.Contains(name)
            || (name.EndsWith(".cs", StringComparison.Ordinal)
                && _files.Any(file => file.EndsWith($"/{name}", StringComparison.Ordinal)));

        private void Add(string file)
        {
            _files.Add(Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'));
            string type = "";
            bool isTest = false;
            foreach (string line in File.ReadLines(file).Select(line => line.Trim()))
            {
                if (TestAttribute().IsMatch(line)) isTest = true;
                if (TypeDeclaration().Match(line) is { Success: true } declared) type = declared.Groups[1].Value;
                if (!isTest || MethodDeclaration().Match(line) is not { Success: true } method) continue;
                isTest = false;
                _classes.Add(type);
                _tests.Add(method.Groups[1].Value);
                _tests.Add($"{type}.{method.Groups[1].Value}");
            }
        }

        // Matches Fact, Theory, and the attributes that skip a test if the machine lacks something.
        [GeneratedRegex(@"^\[\w*(?:Fact|Theory)\b")]
        private static partial Regex TestAttribute();

        [GeneratedRegex(@"^(?:public |internal |sealed |abstract |static |partial )*class (\w+)")]
        private static partial Regex TypeDeclaration();

        [GeneratedRegex(@"^(?:public|internal) (?:async |static )*(?:void|Task) (\w+)\(")]
        private static partial Regex MethodDeclaration();
    }
}
