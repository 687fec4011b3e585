namespace Orleans.Raft.Grains;

/// <summary>The verdict on whether a silo may serve, for requests, activations and probes. Null means yes.</summary>
/// <param name="WhyHeldBack">Why no request for data passes.</param>
/// <param name="WhyClosed">Why the silo serves operators, but no application, as in a standby.</param>
/// <param name="AwaitsStore">Whether the silo counts as ready although the store has not formed.</param>
internal sealed record SiloGate(
    string? WhyHeldBack = null, string? WhyClosed = null, string? WhyNotReady = null, bool AwaitsStore = false)
{
    public static SiloGate Open { get; } = new();
}
