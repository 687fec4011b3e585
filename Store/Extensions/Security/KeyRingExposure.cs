namespace Orleans.Raft.Extensions;

/// <summary>A service of silos that says whether their backups would lack the keys of Data Protection, because no
/// secret encrypts those.</summary>
internal sealed record KeyRingExposure(bool IsExposed);
