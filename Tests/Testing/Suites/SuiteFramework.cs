using System.Reflection;
using Orleans.Raft.Processes;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Orleans.Raft.Testing;

/// <summary>
/// xunit with two additions: a failed test prints its silos' logs, and a <see cref="ProbingFactAttribute"/> can skip its test.
/// Each collection has one log, because its tests run one after another and may share silos.
/// </summary>
public sealed class SuiteFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName suite, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(suite, sources, diagnostics)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using var runner = new Runner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(ITestAssembly suite, IEnumerable<IXunitTestCase> tests, IMessageSink diagnostics, IMessageSink results,
        ITestFrameworkExecutionOptions options) : XunitTestAssemblyRunner(suite, tests, diagnostics, results, options)
    {
        // This method is async so that the log does not stay in the execution context of its caller.
        protected override async Task<RunSummary> RunTestCollectionAsync(IMessageBus messageBus, ITestCollection testCollection,
            IEnumerable<IXunitTestCase> testCases, CancellationTokenSource cancellationTokenSource) =>
            await base.RunTestCollectionAsync(new Bus(messageBus, HostLogs.Collect()), testCollection,
                [.. testCases.Select(SkipIfProbeFails)], cancellationTokenSource);

        private IXunitTestCase SkipIfProbeFails(IXunitTestCase test) =>
            test.Method.ToRuntimeMethod().GetCustomAttribute<ProbingFactAttribute>()?.Probe() is { } reason
                ? new XunitSkippedDataRowTestCase(DiagnosticMessageSink, TestMethodDisplay.ClassAndMethod, default, test.TestMethod, reason)
                : test;
    }

    private sealed class Bus(IMessageBus inner, TestLog log) : IMessageBus
    {
        public bool QueueMessage(IMessageSinkMessage message)
        {
            if (message is ITestFinished) log.Clear();
            return inner.QueueMessage(message is not ITestFailed failed ? message : new TestFailed(failed.Test, failed.ExecutionTime,
                failed.Output + log, failed.ExceptionTypes, failed.Messages, failed.StackTraces, failed.ExceptionParentIndices));
        }

        public void Dispose() => inner.Dispose();
    }
}
