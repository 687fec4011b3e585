namespace Orleans.Raft.Extensions;

/// <summary>A service of silos that says whether their backups would have the keys of Data Protection in plain text.
/// </summary>
internal sealed record KeyRingExposure(bool IsExposed);
