using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Common;

/// <summary>
/// Tells an outage, which says nothing about an event or a call, from a refusal of that event or call.
/// </summary>
internal static class Outages
{
    /// <summary>Exceptions of libraries that this package does not reference, or their base classes.</summary>
    private static readonly HashSet<string> Names =
    [
        "OrleansTransactionTransientFailureException", "OrleansTransactionServiceNotAvailableException",
        "OrleansTransactionOverloadException", "RedisConnectionException", "MongoConnectionException",
        "ExecutionRejectedException",
    ];

    /// <summary>Whether an exception or one of its causes is an outage by default.</summary>
    public static bool IsKnown(Exception failure) => CausesOf(failure).Any(IsKnownItself);

    /// <summary>The exception and all its inner ones.</summary>
    public static IEnumerable<Exception> CausesOf(Exception failure) => (failure switch
    {
        AggregateException several => several.InnerExceptions.SelectMany(CausesOf),
        { InnerException: { } inner } => CausesOf(inner),
        _ => [],
    }).Prepend(failure);

    private static bool IsKnownItself(Exception failure) => failure.IsStoreOutage() || failure switch
    {
        TimeoutException or OperationCanceledException or OrleansMessageRejectionException or SiloUnavailableException
            or ConnectionFailedException or ClientNotAvailableException or GatewayTooBusyException
            or LimitExceededException or SocketException or HttpIOException => true,
        KvGrainException store => store.Code is "Unavailable" or "OutcomeUnknown" or "MemoryFull" or "DiskFull",
        // The status 500 is left out, because a service also answers with it if one request trips a bug.
        HttpRequestException http => http.StatusCode is null or HttpStatusCode.RequestTimeout
            or HttpStatusCode.TooManyRequests or HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable
            or HttpStatusCode.GatewayTimeout,
        // The SQL standard's class 08 is a failed connection.
        DbException database => database.IsTransient || database.SqlState is ['0', '8', ..],
        _ => HasKnownName(failure.GetType()),
    };

    private static bool HasKnownName(Type? type) =>
        type is not null && (Names.Contains(type.Name) || HasKnownName(type.BaseType));
}
