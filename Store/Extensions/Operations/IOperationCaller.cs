using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A command of the shell or a request of the HTTP API, as an operation sees it.</summary>
internal interface IOperationCaller
{
    IKeyValueStore Store { get; }

    /// <summary>Null if no silo can be asked about states.</summary>
    IStateEditor? States { get; }

    /// <summary>An operation sets this before it begins a change. The caller reports it when it ends.</summary>
    AuditedAction? Audited { get; set; }
}
