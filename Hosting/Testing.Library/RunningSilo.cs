using System.Collections.Concurrent;

namespace Orleans.Raft.TestingHost;

/// <summary>Marks a test silo's directory as in use, until the silo's services are disposed of.</summary>
internal sealed class RunningSilo : IDisposable
{
    private static readonly ConcurrentDictionary<string, RunningSilo> s_running = [];

    private readonly string _root;

    public RunningSilo(string root, string name)
    {
        _root = root;
        DataDirectory = Path.Combine(root, name);
        s_running[DataDirectory] = this;
    }

    public string DataDirectory { get; }

    /// <summary>Whether a silo of the same cluster has run before and does not run now.</summary>
    public bool IsAnotherDown => !Directory.EnumerateDirectories(_root).All(s_running.ContainsKey);

    /// <summary>Whether the silo is a node of the store.</summary>
    public bool StoresData { get; set; }

    /// <summary>Whether another node of the same cluster runs now.</summary>
    public bool DoesAnotherNodeRun =>
        s_running.Values.Any(other => other != this && other._root == _root && other.StoresData);

    public void Dispose() => s_running.TryRemove(KeyValuePair.Create(DataDirectory, this));
}
