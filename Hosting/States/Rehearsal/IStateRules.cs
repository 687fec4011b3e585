using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>The application's functions on one class of states. A rehearsal calls them for each stored state.</summary>
internal interface IStateRules
{
    Type Class { get; }
}

/// <inheritdoc cref="IStateRules"/>
internal interface IStateRules<T> : IStateRules
{
    List<(IndexShape Shape, Func<T, object?> Value)> Indexes { get; }

    Func<T, TimeSpan?>? TimeToLive { get; }
}
