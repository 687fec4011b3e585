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

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<IConfigurationValidator>(provider => new AtomicClasses(services, provider));
        if (services.LastOrDefault(service => service.ServiceType == typeof(ITimerRegistry))
            is { ImplementationType: { } orleans })
        {
            services.AddSingleton<ITimerRegistry>(provider =>
                new CheckedTimers((ITimerRegistry)ActivatorUtilities.CreateInstance(provider, orleans)));
        }
    }

    public static bool HasAtomicMethod(Type grain) => MethodsOf(grain).Any(IsAtomic);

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
        if (MemberIds.Levels(grain).SelectMany(level => level.GetMethods(StateContracts.Declared))
            .FirstOrDefault(IsAtomic) is { } own)
            return $"[Atomic] is on its method {own.Name}. Move the attribute to the grain interface";
        if (!HasAtomicMethod(grain)) return null;
        if (Array.Find(s_refusedOnClass, attribute => grain.IsDefined(attribute, inherit: true)) is { } refused)
            return $"it has {Named(refused)}, so its calls run beside each other";
        if (MemberIds.Levels(grain).Any(level => level.Namespace is "Orleans.EventSourcing" or "Orleans.Journaling")
            || grain.GetConstructors().SelectMany(one => one.GetParameters())
                .Any(parameter =>
                    parameter.ParameterType.Namespace is "Orleans.Journaling" or "Orleans.Transactions.Abstractions"))
            return "it has a journal or a transactional state, which cannot join the commit";
        return MethodsOf(grain).Select(FindProblem)
            .Concat(DeclaredState.StatesOf(grain).Select(state => FindProblem(state.Name, state.Provider)))
            .FirstOrDefault(problem => problem is not null);
    }

    private static IEnumerable<MethodInfo> MethodsOf(Type grain) =>
        grain.GetInterfaces().Where(contract => contract.IsAssignableTo(typeof(IAddressable)))
            .SelectMany(contract => contract.GetMethods());

    private static bool IsAtomic(MethodInfo method) => method.IsDefined(typeof(AtomicAttribute));

    private static string Named(Type attribute) => $"[{attribute.Name[..^nameof(Attribute).Length]}]";

    private static string? FindProblem(MethodInfo method)
    {
        if (method.IsDefined(typeof(AlwaysInterleaveAttribute)))
            return $"{method.Name} has [AlwaysInterleave], so it would see changes that are not stored yet";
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
