namespace Orleans.Raft.Extensions;

/// <summary>Orleans' cluster id, as a service for the projects that do not use Orleans.</summary>
internal sealed record ClusterName(string Value);
