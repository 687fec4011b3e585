using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A client's connections to its gateways.</summary>
internal interface IGatewayConnections
{
    /// <summary>An object that stands for an open connection to a gateway; null if there is none.</summary>
    object? Find(SiloAddress gateway);

    /// <summary>Opens a connection, with its handshake. It fails if that is not possible.</summary>
    Task OpenAsync(SiloAddress gateway);

    /// <summary>Whether Orleans sends no new calls to a gateway, as after its silo has said that it stops.</summary>
    bool IsAvoided(SiloAddress gateway);
}

/// <summary>Reaches the connections of Orleans' client, whose classes are not public.</summary>
internal sealed class OrleansConnections(IServiceProvider services) : IGatewayConnections
{
    public static readonly Type? GatewayManager = Type.GetType("Orleans.Messaging.GatewayManager, Orleans.Core");

    private static readonly MethodInfo? s_isAvailable =
        GatewayManager?.GetMethod("IsGatewayAvailable", [typeof(SiloAddress)]);

    private static readonly Type? s_manager = Type.GetType("Orleans.Runtime.Messaging.ConnectionManager, Orleans.Core");
    private static readonly MethodInfo? s_find = FindMethod("TryGetConnection", parameters: 2);
    private static readonly MethodInfo? s_open = FindMethod("GetConnection", parameters: 1);
    private static readonly MethodInfo? s_asTask = s_open?.ReturnType.GetMethod(nameof(ValueTask.AsTask));

    private readonly IServiceProvider _services = services;
    private readonly object _manager = services.GetRequiredService(s_manager!);

    /// <summary>Whether the loaded version of Orleans has the members that this class calls.</summary>
    public static bool AreKnown =>
        s_find?.ReturnType == typeof(bool) && s_asTask is not null && s_isAvailable is not null;

    public object? Find(SiloAddress gateway)
    {
        object?[] arguments = [gateway, null];
        return s_find!.Invoke(_manager, arguments) is true ? arguments[1] : null;
    }

    public Task OpenAsync(SiloAddress gateway) => (Task)s_asTask!.Invoke(s_open!.Invoke(_manager, [gateway]), null)!;

    // The gateway manager depends on this object, so the constructor cannot ask for it.
    public bool IsAvoided(SiloAddress gateway) =>
        s_isAvailable!.Invoke(_services.GetRequiredService(GatewayManager!), [gateway]) is false;

    private static MethodInfo? FindMethod(string name, int parameters) => s_manager?.GetMethods()
        .FirstOrDefault(method => method.Name == name && method.GetParameters() is [var first, ..] all
            && all.Length == parameters && first.ParameterType == typeof(SiloAddress));
}
