using System.Collections.Concurrent;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Lets one caller's calls of a grain overwrite each other's stored replies, which costs the store far less than a new
/// row for each call. Thread-safe.
/// </summary>
/// <remarks>
/// Invariant: a slot's name is used again only after a call whose only attempt has ended in its grain.
/// </remarks>
internal sealed class CallSlots
{
    private const int MaxPerGrain = 16;

    private readonly ConcurrentDictionary<(GrainId Grain, int Number), bool> _taken = [];
    private volatile string[] _names = NewNames();

    /// <returns>A negative number if all slots are taken. The name is then the call's own.</returns>
    public (int Number, string Name) Take(GrainId grain, string callId)
    {
        for (int number = 0; number < MaxPerGrain; number++)
            if (_taken.TryAdd((grain, number), true)) return (number, _names[number]);
        return (-1, callId);
    }

    /// <param name="isClean">False if an attempt may still be on its way, or a repeat may have stored its
    /// outcome.</param>
    public void Release(GrainId grain, int number, bool isClean)
    {
        if (!isClean) _names = NewNames();
        _taken.TryRemove((grain, number), out _);
    }

    private static string[] NewNames()
    {
        string unique = System.Security.Cryptography.RandomNumberGenerator.GetHexString(16, lowercase: true);
        return [.. Enumerable.Range(0, MaxPerGrain).Select(number => $"{unique}{number:x}")];
    }
}
