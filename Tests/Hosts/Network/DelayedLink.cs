using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Hosts;

/// <summary>
/// A link between two namespaces that delays frames in one direction. It consists of two TAP devices and threads that
/// copy frames between them. The devices disappear when this process ends.
/// </summary>
internal sealed class DelayedLink : IDisposable
{
    private const int MaxFrameBytes = 65_536 + 64;

    /// <summary>
    /// The maximum number of frames in transit. Further frames are dropped, as on a link with a full buffer.
    /// </summary>
    private const int MaxFrames = 10_000;

    private readonly SafeFileHandle _slow;
    private readonly SafeFileHandle _quick;
    private readonly TimeSpan _delay;
    private readonly BlockingCollection<(long SentAt, byte[] Frame)> _underWay = new(MaxFrames);

    private DelayedLink(SafeFileHandle slow, SafeFileHandle quick, TimeSpan delay)
    {
        _slow = slow;
        _quick = quick;
        _delay = delay;
    }

    /// <param name="from">The namespace whose frames are delayed.</param>
    /// <exception cref="NetworkException">A device cannot be made.</exception>
    public static DelayedLink Open(string from, string fromDevice, string to, string toDevice, TimeSpan delay)
    {
        var link = new DelayedLink(TapDevice.Open(from, fromDevice), TapDevice.Open(to, toDevice), delay);
        Start("delay", () => Read(link._slow, frame => link._underWay.TryAdd((Stopwatch.GetTimestamp(), frame))));
        Start("deliver", link.Deliver);
        Start("pass on", () => Read(link._quick, frame => TapDevice.Write(link._slow, frame)));
        return link;
    }

    /// <summary>Call this after the devices' namespaces were removed, which ends the reading threads.</summary>
    public void Dispose()
    {
        _underWay.CompleteAdding();
        _slow.Dispose();
        _quick.Dispose();
    }

    private static void Start(string name, Action work) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (Exception end) when (end is ObjectDisposedException or InvalidOperationException)
        {
            // The devices are gone, and so is the link.
        }
    })
    { IsBackground = true, Name = name }.Start();

    private void Deliver()
    {
        foreach ((long sentAt, byte[] frame) in _underWay.GetConsumingEnumerable())
        {
            TimeSpan left = _delay - Stopwatch.GetElapsedTime(sentAt);
            if (left > TimeSpan.Zero) Thread.Sleep(left);
            TapDevice.Write(_quick, frame);
        }
    }

    private static void Read(SafeFileHandle device, Action<byte[]> take)
    {
        byte[] buffer = new byte[MaxFrameBytes];
        for (int length; (length = TapDevice.Read(device, buffer)) > 0;) take(buffer[..length]);
    }
}
