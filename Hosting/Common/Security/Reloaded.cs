using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Common;

/// <summary>
/// A value that is loaded from files and reloaded when they change. While the files are unusable, the last good value
/// stays in effect. Changes are detected by comparing contents, because file events and timestamps miss a swapped
/// symbolic link.
/// </summary>
internal sealed class Reloaded<T> where T : class
{
    private readonly string _name;
    private readonly SettingSource[] _sources;
    private readonly Func<byte[][], T> _parse;
    private byte[][] _contents;
    private byte[][] _lastRead;
    private volatile T _value;
    private volatile string? _problem;

    /// <param name="parse">Gets the content of each source, in their order.</param>
    /// <exception cref="SecuritySettingException">The files cannot be used.</exception>
    public Reloaded(string name, SettingSource[] sources, Func<byte[][], T> parse)
    {
        (_name, _sources, _parse) = (name, sources, parse);
        _contents = _lastRead = Read();
        _value = parse(_contents);
    }

    public T Value => _value;

    /// <summary>Why <see cref="Value"/> is not what the files say; null while they can be used.</summary>
    public string? WhyStale => _problem is { } problem
        ? $"the previous {_name} stay in use, and a restart would be refused, because {problem.TrimEnd('.')}"
        : null;

    /// <summary>Only one thread at a time may call this.</summary>
    public void Refresh(ILogger logger)
    {
        try
        {
            byte[][] contents = Read();
            // A partly written file can look valid, so accept a change only when two consecutive reads agree.
            if (!AreEqual(contents, Interlocked.Exchange(ref _lastRead, contents))) return;
            if (!AreEqual(contents, _contents))
            {
                _value = _parse(contents);
                string[] changed = [.. _sources.Where((_, i) => !contents[i].AsSpan().SequenceEqual(_contents[i]))
                    .Select(source => source.Key)];
                _contents = contents;
                SecurityLog.Reloaded(logger, changed, _name);
            }
            _problem = null;
        }
        // Catch everything: no caller would see the exception, and later changes must still be picked up.
        catch (Exception failure)
        {
            if (_problem != failure.Message) SecurityLog.NotReloaded(logger, _name, failure.Message);
            _problem = failure.Message;
        }
    }

    private static bool AreEqual(byte[][] left, byte[][] right) =>
        left.Zip(right).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second));

    private byte[][] Read() => [.. _sources.Select(source => source.Read())];
}

/// <summary>Calls an action every second. Calls never overlap.</summary>
internal sealed class ReloadTimer : IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromSeconds(1));

    public ReloadTimer(Action refresh) => _ = Task.Run(async () =>
    {
        while (await _timer.WaitForNextTickAsync()) refresh();
    });

    public void Dispose() => _timer.Dispose();
}
