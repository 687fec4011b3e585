using System.Reflection;
using Orleans.Raft.Client;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests a tool's report to gateways that do not take it.</summary>
public sealed class AuditReportTests
{
    [Fact]
    public async Task The_refusal_of_a_call_filter_does_not_fail_the_action() => Assert.Equal(
        "its report has failed with UnauthorizedAccessException",
        await ReportAsync(Task.FromException(new UnauthorizedAccessException())));

    private static Task<string?> ReportAsync(Task report)
    {
        IAuditGrain router = OneMethod.Of<IAuditGrain>(nameof(IAuditGrain.Report), report);
        IGrainFactory grains = OneMethod.Of<IGrainFactory>(nameof(IGrainFactory.GetGrain), router);
        return new RemoteAuditLog(grains).ReportAsync(new AuditedAction("backup", AuditedAction.AllKeys));
    }

    /// <summary>Answers one method of an interface, and throws for all others.</summary>
    public class OneMethod : DispatchProxy
    {
        private (string Name, object Result) _method;

        public static T Of<T>(string name, object result) where T : class
        {
            T proxy = Create<T, OneMethod>();
            ((OneMethod)(object)proxy)._method = (name, result);
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod?.Name == _method.Name ? _method.Result : throw new NotSupportedException(targetMethod?.Name);
    }
}
