using System.Collections.Concurrent;
using System.Diagnostics.Tracing;
using System.Reflection;

namespace Orleans.Raft.Crossgen;

/// <summary>Notes which methods the runtime compiles in this process.</summary>
internal sealed class JitListener : EventListener
{
    // See "Method runtime events" in the documentation of .NET.
    private const EventKeywords JitKeyword = (EventKeywords)0x10;
    private const int MethodLoadVerbose = 143;
    private const uint DynamicMethodFlag = 1;

    private readonly ConcurrentQueue<nint> _handles = new();

    /// <summary>The generic methods, and the methods of generic types, that were compiled so far.</summary>
    public MethodBase[] GenericMethods() =>
    [
        .. _handles.Distinct()
            .Select(handle => MethodBase.GetMethodFromHandle(RuntimeMethodHandle.FromIntPtr(handle), default)!)
            .Where(method => method.IsGenericMethod || method.DeclaringType is { IsGenericType: true }),
    ];

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "Microsoft-Windows-DotNETRuntime")
            EnableEvents(eventSource, EventLevel.Verbose, JitKeyword);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        // A dynamic method may be collected, after which its handle must not be used.
        if (eventData.EventId == MethodLoadVerbose && (Field<uint>("MethodFlags") & DynamicMethodFlag) == 0)
            _handles.Enqueue((nint)Field<ulong>("MethodID"));

        T Field<T>(string name) => (T)eventData.Payload![eventData.PayloadNames!.IndexOf(name)]!;
    }
}
