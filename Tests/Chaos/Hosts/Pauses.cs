namespace Orleans.Raft.Chaos;

/// <summary>
/// Randomly chooses one of two durations for which a process is paused. Both exceed the election timeout of 0.5 s. The
/// longer one also exceeds the time that a disk may hang.
/// </summary>
public static class Pauses
{
    public static TimeSpan Draw(Random random) => TimeSpan.FromSeconds(random.Next(2) == 0 ? 0.7 : 3);
}
