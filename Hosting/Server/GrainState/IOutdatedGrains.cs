namespace Orleans.Raft.Server;

/// <summary>Ends the activations of grains whose states have changed without them. They would otherwise answer from
/// their memory for as long as they are called.</summary>
internal interface IOutdatedGrains
{
    /// <summary>Call it after the change is committed, so that a new activation reads it.</summary>
    /// <returns>Completes when every silo has been told, or has left the cluster.</returns>
    Task DeactivateAsync(GrainId grain);
}
