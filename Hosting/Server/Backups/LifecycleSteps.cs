using System.Reflection;

namespace Orleans.Raft.Server;

/// <summary>Tells the application's steps in a silo's lifecycle from those of Orleans and the store.</summary>
internal static class LifecycleSteps
{
    /// <summary>
    /// Orleans places grains only on active silos, and a silo becomes active in the stage before this one. So
    /// earlier steps can rely neither on grains nor on the store. They prepare the silo, and must end before it gets
    /// activations.
    /// </summary>
    private const int FirstStageWithGrains = ServiceLifecycleStage.Active;

    /// <summary>
    /// Parts of the private names of those steps of Orleans and the store that work for the application. Each has a service
    /// that shows that the step must exist.
    /// </summary>
    public static IReadOnlyList<(string Step, string? Service)> ForApplication { get; } =
    [
        ("StartupTask", nameof(EarlyGateway)), ("PersistentStreamProvider", "IQueueAdapterFactory"),
        ("DurableJobManager", "ILocalDurableJobManager"), ("OrleansRaft.Streams.", null),
    ];

    /// <summary>Whether a step counts as the application's. Any step does, unless it is known not to.</summary>
    public static bool IsOfApplication(string name, int stage, ILifecycleObserver step) =>
        ForApplication.Any(kind => name.Contains(kind.Step, StringComparison.Ordinal))
        || name == nameof(IServiceLifecycle.Started)
        || (stage >= FirstStageWithGrains && !name.StartsWith("OrleansRaft.", StringComparison.Ordinal)
            && !CodeOf(step).All(IsOfOrleans));

    /// <summary>The assemblies whose code a step runs. Orleans wraps a pair of callbacks in a class of its own.</summary>
    private static IEnumerable<Assembly?> CodeOf(ILifecycleObserver step) =>
        step.GetType() is var type && type.Assembly != typeof(LifecycleExtensions).Assembly
            ? [type.Assembly]
            : type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Select(field => field.GetValue(step)).OfType<Delegate>()
                .Select(Assembly? (callback) => callback.Method.Module.Assembly).DefaultIfEmpty();

    public static bool IsOfOrleans(Assembly? assembly) =>
        assembly?.GetCustomAttribute<AssemblyProductAttribute>()?.Product == "Microsoft Orleans";
}
