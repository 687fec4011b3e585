using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Orleans.Raft.Testing;

/// <summary>
/// The entry point of every suite. It runs the suite's tests with xunit and prints the lines that <c>./test</c> reads.
/// This needs one process, where <c>dotnet test</c> needs three. xunit's console runner cannot be used: it loads the
/// suite twice, and Orleans then refuses the second copy of each grain class.
/// </summary>
file static class SuiteProgram
{
    /// <summary>A suite in which no test ends for this long has failed, and names the tests that are still running.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private static void Main(string[] arguments)
    {
        if (arguments is [var body]) RunBody(int.Parse(body, System.Globalization.CultureInfo.InvariantCulture));
        var report = new Report();
        var options = new Options();
        // Otherwise xunit serializes every row of every theory, which only editors need.
        options.SetValue("xunit.discovery.PreEnumerateTheories", (bool?)false);
        if (int.TryParse(Environment.GetEnvironmentVariable("ORLEANS_RAFT_TESTS_AT_ONCE"), out int atOnce))
            options.SetValue("xunit.execution.MaxParallelThreads", (int?)atOnce);
        using var framework = new XunitTestFramework(report);
        framework.GetExecutor(Assembly.GetExecutingAssembly().GetName()).RunAll(report, options, options);
        while (!report.Ended.Wait(TimeSpan.FromMinutes(1)))
        {
            if (Stopwatch.GetElapsedTime(report.LastTestEndedAt) < Limit) continue;
            report.FailRunningTests($"No test has ended for {Limit}.");
            break;
        }
        Console.WriteLine("The suite has ended.");
        // A thread that a failed test has left behind must not keep the process alive.
        Environment.Exit(report.HasFailed ? 1 : 0);
    }

    /// <summary>Runs the body of a test that needs a process of its own, and ends the process.</summary>
    /// <param name="token">The metadata token of a static lambda that returns a task.</param>
    private static void RunBody(int token)
    {
        MethodBase body = Assembly.GetExecutingAssembly().ManifestModule.ResolveMethod(token)!;
        Task run = Task.Run(() => (Task)body.Invoke(Activator.CreateInstance(body.DeclaringType!), null)!);
        Task.WaitAny(run);
        Console.WriteLine(run.IsCompletedSuccessfully ? "The body has ended." : $"{run.Status}: {run.Exception}");
        Environment.Exit(run.IsCompletedSuccessfully ? 0 : 1);
    }
}

/// <summary>Prints the results. xunit delivers them one at a time.</summary>
file sealed class Report : Xunit.LongLivedMarshalByRefObject, IMessageSink
{
    /// <summary>Seeds and measured times that tests print are worth seeing even when all is well.</summary>
    private static readonly string[] Notes = ["seed", "fresh seed", "time"];

    private readonly ConcurrentDictionary<ITest, bool> _running = [];
    private readonly TaskCompletionSource _ended = new();

    public Task Ended => _ended.Task;

    public bool HasFailed { get; private set; }

    public long LastTestEndedAt { get; private set; } = Stopwatch.GetTimestamp();

    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestStarting starting:
                _running[starting.Test] = true;
                break;
            case ITestFinished finished:
                _running.TryRemove(finished.Test, out _);
                LastTestEndedAt = Stopwatch.GetTimestamp();
                break;
            case ITestPassed passed:
                Pass(passed);
                break;
            case ITestSkipped skipped:
                Console.WriteLine($"Test skipped: {skipped.Test.DisplayName}\n  because {skipped.Reason}");
                break;
            case ITestFailed failed:
                Fail(failed.Test.DisplayName, $"{Describe(failed)}\nOutput:\n{failed.Output}");
                break;
            case ITestCaseFinished { TestsRun: 0 } empty:
                Fail(empty.TestCase.DisplayName, "The theory has no rows.");
                break;
            // xunit goes on without the tests that it cannot discover or order, and only says so.
            case IDiagnosticMessage diagnostic:
                Fail("xunit", diagnostic.Message);
                break;
            // A fixture that cannot be disposed, or an error of xunit itself.
            case IFailureInformation failure:
                Fail(message.GetType().Name, Describe(failure));
                break;
            case ITestAssemblyFinished:
                _ended.SetResult();
                break;
        }
        return true;
    }

    public void FailRunningTests(string why) =>
        Fail("time limit", string.Join("\nStill running: ", _running.Keys.Select(test => test.DisplayName).Prepend(why)));

    private static string Describe(IFailureInformation failure) =>
        $"{ExceptionUtility.CombineMessages(failure)}\nStack trace:\n{ExceptionUtility.CombineStackTraces(failure)}";

    private static void Pass(ITestPassed test)
    {
        Console.WriteLine($"Test passed: {test.ExecutionTime:F3} s {test.Test.DisplayName}");
        foreach (string line in test.Output.Split('\n', StringSplitOptions.TrimEntries).Where(IsNote))
            Console.WriteLine($"Test output: {line}");

        static bool IsNote(string line) => Notes.Any(note => line.StartsWith(note, StringComparison.Ordinal));
    }

    private void Fail(string name, string details)
    {
        HasFailed = true;
        Console.WriteLine($"Test failed: {name}\n  {details.ReplaceLineEndings("\n  ")}");
    }
}

/// <summary>Options that are not set keep xunit's defaults.</summary>
file sealed class Options : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    private readonly Dictionary<string, object?> _values = [];

    public TValue GetValue<TValue>(string name) => _values.TryGetValue(name, out object? value) ? (TValue)value! : default!;

    public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
}
