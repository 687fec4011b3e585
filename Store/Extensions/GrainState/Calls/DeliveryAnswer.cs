namespace Orleans.Raft.Extensions;

/// <summary>What a target says about one call of a delivery. The numbers are sent between silos.</summary>
internal enum CallVerdict : byte
{
    /// <summary>The call has not run, or was undone because of another one. It may be sent again at once.</summary>
    Untried = 0,

    /// <summary>The call's effect or its refusal is stored, by this delivery or an earlier one.</summary>
    Settled = 1,

    /// <summary>The call may have spoilt a shared commit, so it needs a delivery of its own.</summary>
    Alone = 2,

    /// <summary>The target has not settled the sender's previous call.</summary>
    Early = 3,

    /// <summary>The call has met an outage, or a build that cannot run it.</summary>
    Later = 4,
}

/// <param name="Verdicts">One for each call, in the order of the delivery.</param>
/// <param name="Reason">Why some call must wait until later; null if none must.</param>
internal sealed record DeliveryAnswer(CallVerdict[] Verdicts, string? Reason);
