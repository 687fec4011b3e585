using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Seeds;

/// <summary>
/// A value that is made from files, and made again when they change. While they cannot be used, the last good value
/// stays. Contents are compared, because file events and times miss a swapped symbolic link.
/// </summary>
internal sealed class Reloaded<T> where T : class
{
    private readonly string _name;
    private readonly SettingSource[] _sources;
    private readonly Func<byte[][], T> _parse;
    private byte[][] _contents;
    private byte[][] _lastRead;
    private volatile T _value;
    private string? _problem;

    /// <param name="parse">Gets the content of each source, in their order.</param>
    /// <exception cref="SecuritySettingException">The files cannot be used.</exception>
    public Reloaded(string name, SettingSource[] sources, Func<byte[][], T> parse)
    {
        (_name, _sources, _parse) = (name, sources, parse);
        _contents = _lastRead = Read();
        _value = parse(_contents);
    }

    public T Value => _value;

    /// <summary>Only one thread at a time may call this.</summary>
    public void Refresh(ILogger logger)
    {
        try
        {
            byte[][] contents = Read();
            // A file that is still being written can look valid, so a change counts when it is read a second time.
            if (!AreEqual(contents, Interlocked.Exchange(ref _lastRead, contents))) return;
            if (!AreEqual(contents, _contents))
            {
                _value = _parse(contents);
                _contents = contents;
                SecurityLog.Reloaded(logger, _name);
            }
            _problem = null;
        }
        // No caller waits for this, and the next change must still be read.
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

/// <summary>Calls an action every second, and never twice at a time.</summary>
internal sealed class ReloadTimer : IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromSeconds(1));

    public ReloadTimer(Action refresh) => _ = Task.Run(async () =>
    {
        while (await _timer.WaitForNextTickAsync()) refresh();
    });

    public void Dispose() => _timer.Dispose();
}
