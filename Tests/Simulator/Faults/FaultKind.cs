namespace Orleans.Raft.Simulator;

/// <summary>The faults and administration requests of a simulation. The command line writes <c>power-loss</c> for
/// <see cref="PowerLoss"/>, and so on. For nodes with databases, "disk" means the database.</summary>
public enum FaultKind
{
    /// <summary>A node's process dies; what it wrote stays in the system's cache. It starts again later; sometimes its
    /// machine then soon loses power.</summary>
    Crash,

    /// <summary>
    /// A node's machine loses power, and all unflushed data is lost. This often happens just as the node sends a vote
    /// or another Raft message. The node restarts later.
    /// </summary>
    PowerLoss,

    /// <summary>
    /// As <see cref="PowerLoss"/>, but a random part of the unflushed data survives, so batches are torn. Disks only.
    /// </summary>
    TornWrite,

    /// <summary>All nodes lose power at once.</summary>
    PowerLossOfAll,

    /// <summary>
    /// A node dies and comes back with an empty disk. It must refuse to start until an administrator replaces it. No
    /// other disk is lost before every group has all its replicas again, because a group of three survives only one
    /// loss.
    /// </summary>
    LostDisk,

    /// <summary>
    /// A bit of a node's log flips before the last batch while the node is down: it must refuse to start. It is then
    /// replaced, as in <see cref="LostDisk"/>.
    /// </summary>
    Rot,

    /// <summary>A node's process is paused, usually for longer than an election timeout.</summary>
    Pause,

    /// <summary>A node is cut off from all others, in both directions.</summary>
    Isolation,

    /// <summary>The network splits the nodes into two halves.</summary>
    Partition,

    /// <summary>The frames that one node sends are lost, but it still receives.</summary>
    OneWayCut,

    /// <summary>Two nodes no longer hear each other, though both are heard by the others.</summary>
    LinkCut,

    /// <summary>Nodes are cut off one after the other and come back in another order.</summary>
    Swizzle,

    /// <summary>All frames from one node to another, or to all others, are delayed.</summary>
    SlowLink,

    /// <summary>Many frames, and requests of clients, are lost.</summary>
    Loss,

    /// <summary>Many frames arrive twice.</summary>
    Duplication,

    /// <summary>Some frames take so long that many later ones overtake them.</summary>
    LongTail,

    /// <summary>Every write, flush and creation of a file on a node's disk is slow.</summary>
    SlowDisk,

    /// <summary>A node's disk does not answer flushes for a while.</summary>
    HungDisk,

    /// <summary>A node's disk fails a flush: the node must stop. It starts again later. Disks only.</summary>
    FailedFlush,

    /// <summary>
    /// A write to a node's disk fails. If it was a log write, the node must stop; if it was a snapshot write, the
    /// snapshot is abandoned. Disks only.
    /// </summary>
    FailedWrite,

    /// <summary>A node's disk has no room for a while.</summary>
    FullDisk,

    /// <summary>A node's clock runs faster or slower, within the margin that leases allow for.</summary>
    ClockDrift,

    /// <summary>
    /// A node's monotonic clock jumps ahead, and its wall clock either way. Leases do not hold then and are not used.
    /// </summary>
    ClockJump,

    /// <summary>
    /// A running replica is opened a second time on its node. The first instance keeps running until it notices that it
    /// is fenced.
    /// </summary>
    SecondInstance,

    /// <summary>Leadership is handed to another replica.</summary>
    Transfer,

    /// <summary>A client dies in the middle of its calls; another takes its place.</summary>
    ClientDeath,

    /// <summary>A client dies or stalls just before it sends the decision or the finish of a transaction. Often one of
    /// the transaction's groups then splits, merges or loses its leader.</summary>
    InterruptedCommit,

    /// <summary>
    /// A second process opens a node's storage, as happens when the node is presumed dead. The first process keeps
    /// running until it notices that it is fenced, and some nodes and clients still reach it. Databases only.
    /// </summary>
    SecondOpening,

    /// <summary>
    /// Connections to a node's database break often, before or after a request took effect. Databases only.
    /// </summary>
    LostConnections,

    /// <summary>A commit is applied, and its answer lost. Databases only.</summary>
    UnknownCommit,

    /// <summary>A node's database cannot be reached for a while, and its pending answers are lost. Databases
    /// only.</summary>
    DatabaseDown,

    /// <summary>
    /// A node dies and comes back with an earlier copy of its disk, from before its last start: it must refuse to
    /// start. It is then replaced, as in <see cref="LostDisk"/>. Disks only.
    /// </summary>
    OldCopy,

    /// <summary>A group is split at a key that clients use.</summary>
    Split,

    /// <summary>A group is merged with its right neighbour.</summary>
    Merge,

    /// <summary>A replica is moved to another node.</summary>
    Move,

    /// <summary>The controller hands leadership to another replica.</summary>
    Lead,

    /// <summary>A new node joins, with an empty disk.</summary>
    Join,

    /// <summary>A node is drained; then it gets replicas again, or is removed.</summary>
    Drain,

    /// <summary>A running node is removed. Once it holds no replicas, it shuts down permanently.</summary>
    Removal,

    /// <summary>
    /// A node dies, loses its disk and never comes back. It is removed either before or after the controller declares
    /// it gone.
    /// </summary>
    LostNode,

    /// <summary>Balancing is switched off for a while.</summary>
    BalanceOff,

    /// <summary>
    /// The platform stops one, two or all nodes in order, and starts them again with their disks. This kind and the
    /// following ones occur only in runs with <see cref="Features.Platform"/>.
    /// </summary>
    Stop,

    /// <summary>
    /// The platform replaces nodes one after the other by nodes with empty disks, under old or new names. It stops
    /// or starts first, may kill instead of stopping, and goes on as soon as the new node is ready.
    /// </summary>
    Replacement,

    /// <summary>The platform stops two nodes at once. It deletes their disks when all groups are whole again.</summary>
    ScaleIn,
}
