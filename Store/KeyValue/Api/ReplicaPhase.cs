namespace Orleans.Raft.KeyValue;

/// <summary>What a replica is doing. <see cref="ReplicaStatus.Role"/> holds its name.</summary>
internal enum ReplicaPhase
{
    /// <summary>The replica is not open, and its host says why in its own words.</summary>
    Other,
    Follower,
    PreCandidate,
    Candidate,
    Leader,
    Stopped,
    Failed,
}

/// <summary>The names of the phases, which users and other silos see.</summary>
internal static class ReplicaPhases
{
    private static readonly string[] s_names =
        ["other", "follower", "pre-candidate", "candidate", "leader", "stopped", "failed"];

    extension(ReplicaPhase phase)
    {
        public string Name => s_names[(int)phase];
    }

    extension(ReplicaStatus status)
    {
        public ReplicaPhase Phase => (ReplicaPhase)Math.Max(0, Array.IndexOf(s_names, status.Role));
    }
}
