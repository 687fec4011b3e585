using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Refuses <see cref="LossyNumbers"/> in JSON that has its present names, by the types that Json.NET will read.</summary>
internal sealed class NumberCheck(StateReader reader) : JsonRewriter(reader)
{
    protected override void VisitToken(StoredValue value, Type declared)
    {
        if (IsLossy(value, declared)) Replace(value, ThrowOrMakeUnreadable(value.Name, Nullable.GetUnderlyingType(declared) ?? declared));
    }

    protected override void VisitKey(StoredValue pair, Type? key)
    {
        if (key is not null && !LossyNumbers.KeyFits(pair.Name!, key)) SetName(pair, ThrowOrMakeUnreadable(pair.Name, key));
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

    /// <summary>Throws, unless there is an error handler.</summary>
    /// <returns>A text that Json.NET cannot read as a number, so that it asks the handler.</returns>
    private string ThrowOrMakeUnreadable(string? name, Type type)
    {
        var failure = new LossyNumberException(name, type);
        return HasErrorHandler ? failure.Message : throw failure;
    }
}
