using System.Collections.Concurrent;
using System.Diagnostics;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Orleans.Raft.Testing;

/// <summary>Prints a suite's progress, its failures, and the line of counts that <c>./test</c> adds up.</summary>
internal sealed class SuiteReport(string suite, TextWriter output) : Xunit.LongLivedMarshalByRefObject, IMessageSink
{
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(30);

    /// <summary>A suite in which no test ends for this long has failed, and names the tests that are still running.</summary>
    private static readonly TimeSpan HangLimit = TimeSpan.FromMinutes(30);

    private static readonly bool IsCi = Environment.GetEnvironmentVariable("CI") == "true";

    private readonly List<ITestCase> _tests = [];
    private readonly ConcurrentDictionary<ITest, bool> _running = [];
    private readonly ConcurrentQueue<string> _times = [];
    private readonly TaskCompletionSource _discovered = new(), _ended = new();
    private readonly Stopwatch _sinceStart = Stopwatch.StartNew();
    private long _lastTestEndedAt = Stopwatch.GetTimestamp();
    private int _done, _failed, _skipped;

    public IEnumerable<ITestCase> WaitForDiscovery()
    {
        if (!_discovered.Task.Wait(HangLimit)) throw new TimeoutException($"xunit has not listed the tests within {HangLimit}.");
        return _tests.OrderBy(test => test.DisplayName, StringComparer.Ordinal);
    }

    /// <returns>Whether no test has failed.</returns>
    public bool WaitForEnd(int chosen, int left)
    {
        while (!_ended.Task.Wait(ProgressPeriod))
        {
            output.WriteLine($"  {suite} is at {100 * _done / Math.Max(1, chosen)} %");
            if (Stopwatch.GetElapsedTime(_lastTestEndedAt) < HangLimit) continue;
            Fail($"no test has ended for {HangLimit}", string.Join('\n', _running.Keys.Select(test => $"Still running: {test.DisplayName}")));
            break;
        }
        File.WriteAllLines(Path.Combine(AppContext.BaseDirectory, "times.txt"), _times.OrderDescending(StringComparer.Ordinal));
        output.WriteLine($"{suite}: {_times.Count} passed, {_failed} failed, {_skipped} skipped, {left} in other tiers "
            + $"({_sinceStart.Elapsed.TotalSeconds:F0} s; its process used {Environment.CpuUsage.TotalTime.TotalSeconds:F0} processor-seconds)");
        return _failed == 0;
    }

    /// <summary>xunit delivers the results one at a time.</summary>
    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found: _tests.Add(found.TestCase); break;
            case IDiscoveryCompleteMessage: _discovered.SetResult(); break;
            case ITestStarting starting: _running[starting.Test] = true; break;
            case ITestFinished finished:
                _running.TryRemove(finished.Test, out _);
                _lastTestEndedAt = Stopwatch.GetTimestamp();
                break;
            case ITestPassed passed: Pass(passed); break;
            case ITestSkipped skipped: Skip(skipped); break;
            case ITestFailed failed: Fail(failed.Test.DisplayName, $"{Describe(failed)}\n{failed.Output}"); break;
            case ITestCaseFinished { TestsRun: 0 } empty: Fail(empty.TestCase.DisplayName, "The theory has no rows."); break;
            case ITestCaseFinished: _done++; break;
            // xunit continues without the tests that it cannot discover or order, and only says so.
            case IDiagnosticMessage diagnostic: Fail("xunit", diagnostic.Message); break;
            // A fixture that cannot be disposed, or an error of xunit itself.
            case IFailureInformation failure: Fail(message.GetType().Name, Describe(failure)); break;
            case ITestAssemblyFinished: _ended.SetResult(); break;
        }
        return true;
    }

    public void Fail(string name, string details)
    {
        Interlocked.Increment(ref _failed);
        output.WriteLine($"FAILED in {suite} with ORLEANS_RAFT_SEED={Effort.Seed}: {name}\n  {details.ReplaceLineEndings("\n  ")}");
    }

    private static string Describe(IFailureInformation failure) =>
        $"{ExceptionUtility.CombineMessages(failure)}\n{ExceptionUtility.CombineStackTraces(failure)}";

    private void Pass(ITestPassed passed)
    {
        _times.Enqueue($"{passed.ExecutionTime,8:F2} s {passed.Test.DisplayName}");
        Console.Write(passed.Output);
        foreach (string line in passed.Output.Split('\n').Where(line => line.StartsWith("Warning:", StringComparison.Ordinal)))
            output.WriteLine(line);
    }

    private void Skip(ITestSkipped skipped)
    {
        if (IsCi && skipped.Reason.Contains(InstalledProgram.IsMissing, StringComparison.Ordinal))
        {
            Fail(skipped.Test.DisplayName, skipped.Reason);
            return;
        }
        _skipped++;
        output.WriteLine($"  Skipped {skipped.Test.DisplayName}: {skipped.Reason}");
    }
}
