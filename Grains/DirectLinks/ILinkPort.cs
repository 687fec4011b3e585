using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>The port on which silos open direct links to each other.</summary>
internal interface ILinkPort
{
    /// <summary>Where other silos reach this port; null if this silo has none.</summary>
    string? Address { get; }

    /// <param name="serve">Gets each caller's ticket and connection, which is closed when the task ends.</param>
    void Listen(Func<Guid, Stream, Task> serve);

    /// <summary>Connects to another silo's port and shows the ticket. This blocks, and so does reading the result.</summary>
    /// <param name="closing">Closes the connection, at any time.</param>
    /// <exception cref="IOException">No connection can be made.</exception>
    Stream Connect(string address, Guid ticket, CancellationToken closing);
}

/// <summary>The silo at this end of its links.</summary>
internal interface ILinkHost
{
    NodeLoop Loop { get; }

    /// <summary>Whether this silo or the other one has more work than it can do.</summary>
    bool IsEitherBusy(SiloAddress other);

    /// <summary>Whether a silo is still a member of the cluster.</summary>
    bool IsMember(SiloAddress silo);

    /// <summary>Asks a silo, in an Orleans message, where and with which ticket this silo may connect to it.</summary>
    /// <returns>Null if that silo has no port or is too old. Throws if it does not answer.</returns>
    Task<LinkInvitation?> AskForInvitationAsync(SiloAddress silo);

    void Receive(ReadOnlySpan<byte> frame);

    /// <summary>Reports that a connection which has carried a silo's messages has ended.</summary>
    void NoteDisconnected(SiloAddress silo);

    /// <returns>Null if this silo has no running replica of the group.</returns>
    Task<GroupReply>? ExecuteAsync(GroupId group, GroupRequest request);
}

/// <param name="Ticket">Proves that the caller is the silo which has asked. It opens one connection.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.LinkInvitation")]
internal sealed record LinkInvitation([property: Id(0)] string Address, [property: Id(1)] Guid Ticket);
