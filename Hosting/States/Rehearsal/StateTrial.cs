using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>One stored object, and what its trial has shown.</summary>
/// <param name="Versions">One, or the committed and the prepared ones of a transactional state.</param>
internal sealed record TriedObject(StateTrial Trial, Subject Subject, byte[][] Versions)
{
    public List<Finding> Found { get; } = [];

    public List<(string Index, byte[][] Values)> Claims { get; } = [];

    /// <summary>What could not be checked. Each remark follows "3 states" in the report.</summary>
    public HashSet<string> Remarks { get; } = [];
}

/// <summary>Reads stored objects of one class, writes them again in memory, and notes what differs. Thread-safe.
/// </summary>
internal abstract partial class StateTrial
{
    public abstract ValueTask RunAsync(TriedObject tried);

    /// <summary>The serializer's own messages begin with the member.</summary>
    [GeneratedRegex(@"^(?:The getter of )?'(?<class>[^' ]+)\.(?<member>[^'.\]]+)' "
        + "(?:cannot be read|could not|holds a|in '|throws)")]
    protected static partial Regex NamedMember();
}

internal sealed class StateTrial<T>(
    StateJson json, MemberFacts members, IStateFormat options, IStateRules<T>? rules) : StateTrial
{
    private readonly string _name = Finding.NameOf($"{typeof(T)}");

    public override async ValueTask RunAsync(TriedObject tried)
    {
        foreach (byte[] stored in tried.Versions)
        {
            FindingKind step = FindingKind.Unreadable;
            ReadOnlyMemory<byte> written;
            T? state;
            try
            {
                state = await options.ReadAsync<T>(stored);
                step = FindingKind.Unwritable;
                written = await WriteAsync(state);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                tried.Found.Add(Describe(step, failure));
                continue;
            }
            HashSet<DateTimeOffset> shifted = [];
            if (!TreeComparison.TryCompare(stored, written, typeof(T), members, tried.Found, shifted))
                tried.Remarks.Add("only read and written, wholly or in part: only JSON can be compared");
            new MeaningCheck(members, tried, stored, options.GrainStorageSerializer is not StateJson, shifted)
                .Run(state, _name);
            if (rules is not null && state is not null) CheckRules(rules, state, tried);
        }
    }

    /// <summary>If the build writes another format, the JSON of what that brings back is compared.</summary>
    private async ValueTask<ReadOnlyMemory<byte>> WriteAsync(T? state)
    {
        ReadOnlyMemory<byte> written = options.GrainStorageSerializer.Serialize(state).ToMemory();
        if (written.Length > options.MaxStateBytes)
            throw new ArgumentException(
                $"It has {written.Length} bytes; MaxStateBytes allows {options.MaxStateBytes}.");
        if (options.GrainStorageSerializer is StateJson || JsonText.IsJson(written.Span)) return written;
        T? copy = await options.ReadAsync<T>(written);
        return ApplicationCode.ResultOf(() => json.Serialize(copy))?.ToMemory() ?? written;
    }

    private void CheckRules(IStateRules<T> own, T state, TriedObject tried)
    {
        foreach ((IndexShape shape, Func<T, object?> valueOf) in own.Indexes)
        {
            (string name, byte[][] values) = ($"{_name}:{shape.Name}", []);
            if (ApplicationCode.FailureOf(() => values = IndexValues.EncodeAll(valueOf(state))) is { } failure)
                tried.Found.Add(new(FindingKind.RuleFails, name, failure.GetType().Name, failure.Message));
            else if (shape.IsUnique) tried.Claims.Add((name, values));
        }
        if (ApplicationCode.FailureOf(() => own.TimeToLive?.Invoke(state)) is { } expiry)
            tried.Found.Add(new(FindingKind.RuleFails, $"{_name}:expiry", expiry.GetType().Name, expiry.Message));
    }

    /// <summary>A message may quote stored values, so only what is known to be a name is taken from it.</summary>
    private Finding Describe(FindingKind kind, Exception failure)
    {
        string name = NamedMember().Match(failure.Message) is { Success: true, Groups: var parts }
            ? $"{Finding.NameOf(parts["class"].Value)}.{parts["member"]}"
            : ((failure as JsonSerializationException)?.Path ?? (failure as JsonReaderException)?.Path) is { } path
                && typeof(T).GetProperty(path.Split('.', '[')[0]) is { } member ? $"{_name}.{member.Name}"
            : _name;
        string reason = failure.GetBaseException() is MissingClassException missing ? missing.Message
            : LossyNumberException.HasCaused(failure) ? "a number does not fit"
            : failure.GetBaseException().GetType().Name;
        return new(kind, name, reason, failure.Message);
    }
}
