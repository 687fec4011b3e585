using System.Collections.Concurrent;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>
/// Finds which folders of a project use each other's types. The project's root and each nested folder count as folders.
/// </summary>
internal sealed class FolderUses
{
    // Types of other projects stay unresolved, because only this project's types matter here.
    private static readonly MetadataReference[] Framework =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).StartsWith("System.", StringComparison.Ordinal))
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>Its subfolders sort the parts of one replica by subject. All parts use the replica, and it uses them.
    /// </summary>
    private static readonly string OneReplica = Path.Combine("Replica", "Replication");

    private static readonly ConcurrentDictionary<string, FolderUses> Known = [];

    private readonly Dictionary<(string User, string Used), SortedSet<string>> _uses = [];

    private FolderUses()
    {
    }

    private FolderUses(string project)
    {
        SyntaxTree[] trees = [.. Repository.Sources(project).Order(StringComparer.Ordinal)
            .Select(file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file))];
        var compilation = CSharpCompilation.Create(project, trees, Framework);
        ILookup<string, ISymbol> types =
            compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).ToLookup(type => type.Name);
        foreach (SyntaxTree tree in trees)
        {
            string user = FolderOf(project, tree.FilePath);
            SemanticModel model = compilation.GetSemanticModel(tree);
            var found = new HashSet<ISymbol>(SymbolEqualityComparer.Default);
            foreach (SimpleNameSyntax name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                // Binding is slow, so a name is looked up only if it may show a use that is not yet known.
                if (!name.IsVar && !types[name.Identifier.ValueText].Any(IsNewUse)) continue;
                if (model.GetSymbolInfo(name).Symbol is not INamedTypeSymbol type) continue;
                found.Add(type.OriginalDefinition);
                foreach (string used in FoldersOf(type.OriginalDefinition))
                    Add(user, used, $"{Path.GetFileName(tree.FilePath)} uses {type.Name}");
            }

            bool IsNewUse(ISymbol type) => !found.Contains(type) && FoldersOf(type).Any(folder => folder != user);
        }

        IEnumerable<string> FoldersOf(ISymbol type) =>
            type.DeclaringSyntaxReferences.Select(declared => FolderOf(project, declared.SyntaxTree.FilePath));
    }

    public static FolderUses Of(string project) => Known.GetOrAdd(project, static name => new FolderUses(name));

    public IEnumerable<string> Folders => _uses.Keys.SelectMany(pair => new[] { pair.User, pair.Used }).Distinct().Order();

    /// <summary>The same uses, with every nested folder counted as part of its top folder.</summary>
    public FolderUses OfTopFolders()
    {
        var top = new FolderUses();
        foreach (((string user, string used), SortedSet<string> found) in _uses)
        {
            foreach (string what in found) top.Add(TopOf(user), TopOf(used), what);
        }
        return top;

        static string TopOf(string folder) => folder.Split(Path.DirectorySeparatorChar)[0];
    }

    /// <summary>The uses that one folder's files make of another folder's types; empty if there are none.</summary>
    public IReadOnlyCollection<string> Between(string user, string used) =>
        _uses.TryGetValue((user, used), out SortedSet<string>? found) ? found : [];

    /// <summary>Whether a folder uses another one, directly or by way of others.</summary>
    public bool Reaches(string user, string used)
    {
        var seen = new HashSet<string> { user };
        var next = new Queue<string>(seen);
        while (next.TryDequeue(out string? at))
        {
            foreach ((string from, string to) in _uses.Keys)
            {
                if (from != at) continue;
                if (to == used) return true;
                if (seen.Add(to)) next.Enqueue(to);
            }
        }
        return false;
    }

    private void Add(string user, string used, string what)
    {
        if (user == used) return;
        if (!_uses.TryGetValue((user, used), out SortedSet<string>? found))
            _uses[(user, used)] = found = new SortedSet<string>(StringComparer.Ordinal);
        found.Add(what);
    }

    private static string FolderOf(string project, string file) =>
        Path.GetDirectoryName(Path.GetRelativePath(Repository.PathOf(project), file)) is { Length: > 0 } folder
            ? folder.StartsWith(OneReplica, StringComparison.Ordinal) ? OneReplica : folder
            : Path.GetFileName(project);
}
