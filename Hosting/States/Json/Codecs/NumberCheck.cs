using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Refuses <see cref="LossyNumbers"/> in JSON that has its present names, by the types that Json.NET will read.</summary>
internal sealed class NumberCheck(StateReader reader) : JsonRewriter(reader)
{
    /// <summary>The extra visits so far. If they were repeated, each level of nesting could double the time.</summary>
    private readonly HashSet<(StoredValue, Type, bool IsConstructed)> _revisited = [];

    /// <summary>The numbers that are made unreadable, and the objects that have a guard.</summary>
    private readonly HashSet<StoredValue> _unreadable = [], _guarded = [];

    /// <summary>The object that is being visited a second time, by its constructor's parameters.</summary>
    private StoredValue? _constructed;

    protected override void VisitToken(StoredValue value, Type declared)
    {
        if (IsLossy(value, declared) && Refuse(value, Nullable.GetUnderlyingType(declared) ?? declared) is { } text) Replace(value, text);
    }

    protected override void VisitKey(StoredValue pair, Type? key)
    {
        if (key is not null && !LossyNumbers.KeyFits(pair.Name!, key) && Refuse(pair, key) is { } text) SetName(pair, text);
    }

    /// <summary>A parameter can be narrower than its member. That is an error only if the constructor gets the value.</summary>
    protected override void VisitIfConstructed(StoredValue stored, JsonObjectContract owner, Place place)
    {
        if (!_revisited.Add((stored, owner.UnderlyingType, IsConstructed: true))) return;
        (StoredValue? outer, _constructed) = (_constructed, stored);
        Visit(stored, owner, place);
        _constructed = outer;
    }

    protected override void VisitIfShown(StoredValue stored, Place place, IEnumerable<object> candidates)
    {
        foreach (object shown in candidates.Where(one => _revisited.Add((stored, one.GetType(), IsConstructed: false))))
            Visit(stored, ContractOf(shown.GetType()), place with { Existing = shown, IsUndecided = false });
    }

    protected override IEnumerable<(StoredValue, JsonProperty?)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed)
    {
        // Of two values with one name, Json.NET keeps the last.
        return Enumerable.Reverse(stored.Parts).Select(part => (part, Taker: TakerOf(part))).DistinctBy(one => one.Taker);

        JsonProperty? TakerOf(StoredValue part)
        {
            if (isConstructed && owner.CreatorParameters.GetClosestMatchProperty(part.Name!) is { } parameter) return parameter;
            JsonProperty? named = owner.Properties.GetClosestMatchProperty(part.Name!);
            // Before a constructor, Json.NET reads computed objects too, and another member may refer to them.
            bool isSkipped = named?.ValueProvider is StateMember { CanAssign: false, MayKeep: false } getter
                && (!isConstructed || (part.IsOneToken && getter.Maker.ParameterOf(getter) < 0));
            return isSkipped ? null : named;
        }
    }

    /// <summary>Throws, unless an error handler or a <see cref="ConstructorGuard"/> is to decide during the read.</summary>
    /// <returns>A text that Json.NET cannot read as a number, so that it asks the handler. Null if the number stays.</returns>
    private string? Refuse(StoredValue value, Type type)
    {
        var failure = new LossyNumberException(value.Name, type);
        if (_constructed is not null)
        {
            int end = _constructed.Parts[^1].End;
            if (!_unreadable.Contains(value) && _guarded.Add(_constructed))
                Replace(end, end, [(byte)',', .. JsonOutput.Quote(ConstructorGuard.Name), (byte)':', .. JsonOutput.Quote(failure.Message)]);
            return null;
        }
        _unreadable.Add(value);
        return HasErrorHandler ? failure.Message : throw failure;
    }
}
