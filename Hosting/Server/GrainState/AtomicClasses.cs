using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
using Orleans.Storage;
using Orleans.Timers;

namespace Orleans.Raft.Server;

/// <summary>Refuses the start of a silo that has an atomic method which could not keep its promise.</summary>
internal sealed class AtomicClasses(IServiceCollection registered, IServiceProvider services) : IConfigurationValidator
{
    private static readonly Type[] s_refusedOnClass =
        [typeof(ReentrantAttribute), typeof(MayInterleaveAttribute), typeof(StatelessWorkerAttribute)];

    private static readonly Type[] s_refusedOnMethod =
        [typeof(OneWayAttribute), typeof(ReadOnlyAttribute), typeof(TransactionAttribute)];

    private static readonly string[] s_partsWithoutData =
    [
        "Orleans.Core", "Orleans.Core.Abstractions", "Orleans.Runtime", "Orleans.Serialization", "Orleans.Reminders",
        "Orleans.Streaming", "Orleans.BroadcastChannel", "Orleans.DurableJobs",
    ];

    private static readonly string s_orleansProduct =
        typeof(Grain).Assembly.GetCustomAttribute<AssemblyProductAttribute>()!.Product;

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<IConfigurationValidator>(provider => new AtomicClasses(services, provider));
        services.AddSingleton<IAtomicQueues, ActivationQueues>();
        services.AddSingleton(OrleansTie.CheckOf(ActivationQueues.Ties));
        if (services.LastOrDefault(service => service.ServiceType == typeof(ITimerRegistry))
            is { ImplementationType: { } orleans })
        {
            services.AddSingleton<ITimerRegistry>(provider =>
                new CheckedTimers((ITimerRegistry)ActivatorUtilities.CreateInstance(provider, orleans)));
        }
    }

    /// <summary>Whether the grain class runs atomic calls.</summary>
    public static bool IsAtomic(Type grain) =>
        grain.IsDefined(typeof(AtomicAttribute), inherit: true) || MethodsOf(grain).Any(IsAtomic);

    public void ValidateConfiguration()
    {
        string[] problems = [.. services.GetOptions<GrainTypeOptions>().Classes
            .Select(grain =>
                FindProblem(grain) is { } problem ? $"{grain} cannot have atomic methods, because {problem}." : null)
            .OfType<string>()];
        if (problems.Length > 0) throw new OrleansConfigurationException(string.Join(' ', problems));
    }

    /// <returns>Null if the class has no atomic method, or may have them.</returns>
    public string? FindProblem(Type grain)
    {
        IEnumerable<MethodInfo> ownMethods =
            MemberIds.Levels(grain).SelectMany(level => level.GetMethods(StateContracts.Declared));
        if (ownMethods.FirstOrDefault(IsAtomic) is { } own)
        {
            return $"[Atomic] is on its method {own.Name}. Move the attribute to the grain interface. In a timer, a "
                + "reminder or a stream handler, call this.RunAtomicAsync instead";
        }
        if (!IsAtomic(grain)) return null;
        if (Array.Find(s_refusedOnClass, attribute => grain.IsDefined(attribute, inherit: true)) is { } refused)
            return $"it has {Named(refused)}, so its calls run beside each other";
        // The extension that calls such a handler has [AlwaysInterleave].
        if (grain.GetInterface("IDurableJobHandler") is not null)
            return "it handles durable jobs, which run beside its calls. Let another grain handle them";
        if (FindOtherStorage(grain) is { } other)
            return $"its {other.Name} may keep a journal or a transactional state, which cannot join the commit";
        return MethodsOf(grain).Select(FindProblem)
            .Concat(DeclaredState.StatesOf(grain).Select(state => FindProblem(state.Name, state.Provider)))
            .FirstOrDefault(problem => problem is not null)
            ?? FindDirectCall(grain);
    }

    /// <summary>Orleans also calls the methods that a grain interface inherits from plain interfaces.</summary>
    private static IEnumerable<MethodInfo> MethodsOf(Type grain) => grain.GetInterfaces()
        .Where(contract => contract.IsAssignableTo(typeof(IAddressable)))
        .SelectMany(contract => contract.GetInterfaces().Append(contract)).Distinct()
        .SelectMany(contract => contract.GetMethods());

    /// <summary>
    /// Finds a base class or an injected part by which Orleans may store data past the grain storage.
    /// </summary>
    private static Type? FindOtherStorage(Type grain) => MemberIds.Levels(grain)
        .Concat(grain.GetConstructors().SelectMany(one => one.GetParameters()).Select(one => one.ParameterType))
        .FirstOrDefault(MayStoreData);

    /// <summary>Orleans renames namespaces, so a part of it that is not known to be harmless is refused.</summary>
    private static bool MayStoreData(Type type)
    {
        if (type.Assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product != s_orleansProduct) return false;
        if (type == typeof(ITransactionClient)) return false;
        return !s_partsWithoutData.Contains(type.Assembly.GetName().Name)
            || type.Namespace?.Split('.') is [_, "Journaling" or "Durable", ..];
    }

    private static string? FindDirectCall(Type grain) =>
        DirectCalls.Find(grain, MethodsOf(grain).Where(IsAtomic)) is var (caller, called)
            ? $"{caller.Name} calls {called.Name} directly, so nothing would store or undo its changes. Write "
                + $"this.RunAtomicAsync(async () => await {called.Name}(...)) there"
            : null;

    private static bool IsAtomic(MethodInfo method) => method.IsDefined(typeof(AtomicAttribute));

    private static string Named(Type attribute) => $"[{attribute.Name[..^nameof(Attribute).Length]}]";

    private static string? FindProblem(MethodInfo method)
    {
        if (method.IsDefined(typeof(AlwaysInterleaveAttribute)))
            return $"{method.Name} has [AlwaysInterleave], so it would see changes that are not stored yet";
        if (MemberIds.DefinitionOf(method.ReturnType) == typeof(IAsyncEnumerable<>))
        {
            return $"{method.Name} returns an IAsyncEnumerable. Its code continues between the grain's calls, "
                + "and would see changes that are not stored yet. Return pages, or publish the values to a stream";
        }
        if (!IsAtomic(method)) return null;
        if (Array.Find(s_refusedOnMethod, attribute => method.IsDefined(attribute)) is { } refused)
            return $"{method.Name} has both [Atomic] and {Named(refused)}";
        return method.ReturnType.Namespace == typeof(Task).Namespace
            ? null
            : $"{method.Name} returns neither a Task nor a ValueTask";
    }

    /// <remarks>Orleans itself reports a provider that does not exist, when the grain is activated.</remarks>
    private string? FindProblem(string state, string provider) =>
        registered.LastOrDefault(service =>
            service.ServiceType == typeof(IGrainStorage) && provider.Equals(service.ServiceKey))
            is { } storage && !new OtherProviders(registered, services).IsOwn(storage)
            ? $"its state '{state}' is in the grain storage '{provider}', which belongs to another provider, "
                + "or has a migration"
            : null;

    /// <summary>
    /// A silo's start cannot see a grain's timers, so one that interleaves is refused when it is registered.
    /// </summary>
    private sealed class CheckedTimers(ITimerRegistry orleans) : ITimerRegistry
    {
        [Obsolete("Orleans has replaced it with RegisterGrainTimer.")]
        public IDisposable RegisterTimer(IGrainContext grainContext, Func<object?, Task> callback, object? state,
            TimeSpan dueTime, TimeSpan period) =>
            orleans.RegisterTimer(Checked(grainContext, interleaves: true), callback, state, dueTime, period);

        public IGrainTimer RegisterGrainTimer<TState>(
            IGrainContext grainContext, Func<TState, CancellationToken, Task> callback,
            TState state, GrainTimerCreationOptions options) =>
            // Orleans' own timers, such as that for asynchronous enumerables, change no state.
            orleans.RegisterGrainTimer(
                Checked(grainContext, options.Interleave && !OtherProviders.IsOfOrleans(typeof(TState))),
                callback, state, options);

        private static IGrainContext Checked(IGrainContext grain, bool interleaves) =>
            interleaves && grain?.GetComponent<IAtomicGrain>() is not null
                ? throw new InvalidOperationException($"{grain.GrainId} has atomic methods, so its timers must not "
                    + "interleave. Use RegisterGrainTimer without Interleave.")
                : grain!;
    }
}
