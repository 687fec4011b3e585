using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Orleans.Raft.Extensions;

/// <summary>
/// A service that is made at its first use. A constructor takes this if the service needs that class in turn, or if
/// Orleans must not make it yet: the silo's address, for example, is fixed when the first service asks for it.
/// </summary>
internal sealed class Late<T>(IServiceProvider services) where T : class
{
    private T? _value;

    public T Value => _value ??= services.GetRequiredService<T>();

    /// <summary>Null if the host has no such service.</summary>
    public T? OrNull => _value ??= services.GetService<T>();
}

/// <summary>The services of one type by their names, such as those of all stream providers.</summary>
internal sealed class Named<T>(IServiceProvider services) where T : class
{
    public T this[string name] => services.GetRequiredKeyedService<T>(name);

    /// <summary>Null if the host has no such service.</summary>
    public T? Find(string name) => services.GetKeyedService<T>(name);
}

internal static class LateServices
{
    /// <summary>Lets constructors take <see cref="Late{T}"/> and <see cref="Named{T}"/>.</summary>
    public static IServiceCollection AddLateServices(this IServiceCollection services)
    {
        services.TryAddSingleton(typeof(Late<>));
        services.TryAddSingleton(typeof(Named<>));
        return services;
    }
}
