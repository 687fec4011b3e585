using System.Collections;
using System.Reflection;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>The JSON of a whole state, and what that loses.</summary>
/// <remarks>Invariant: <see cref="Finish"/> returns bytes that read back as the state, or throws.</remarks>
/// <param name="IsInDoubt">Whether only a read can show if something else is lost.</param>
internal readonly record struct WrittenState(
    object? State, Type Declared, byte[] Json, ExactValue[] Exact, bool IsInDoubt)
{
    /// <summary>Whether the JSON also has members that this build's classes lack.</summary>
    public bool HasUnknown { get; init; }

    /// <exception cref="ArgumentException">The state cannot be kept exactly.</exception>
    public byte[] Finish(StateCodecs codecs)
    {
        byte[] stored = Exact is [] ? Json : Join(codecs, Exact);
        return IsInDoubt ? Prove(codecs, State, stored) : stored;
    }

    private byte[] Prove(StateCodecs codecs, object? state, byte[] stored)
    {
        (Type declared, object? copy) = (Declared, null);
        Exception? failure = ApplicationCode.FailureOf(
            () => copy = StateReader.ReadWhole(codecs, stored, declared, new(codecs, mayLoad: false)));
        if (failure is not null)
        {
            throw new ArgumentException(
                $"A {declared} could not be read back, so nothing was written. {failure.Message}");
        }
        if (state is null) return stored;
        var comparison = new StoredComparison(codecs);
        MemberInfo? first = comparison.FindLostMember(state, copy);
        MemberInfo? lost =
            first is not null && comparison.MetCallback ? FindUnstored(codecs, state, stored, comparison.Lost) : first;
        if (lost is null) return stored;
        if (HasRoom(codecs, state) && !comparison.MetCallback && codecs.ExactCopyOf(state) is { } whole)
        {
            if (HasUnknown) throw NodeMerger.RefuseBinary(state.GetType());
            var all = new ExactValue(ExactKind.Value, whole, Offset: 0) { Shape = BinaryShape.Of(codecs, whole) };
            return Join(codecs, [.. Exact.Where(one => one.Offset > 0), all]);
        }
        string holder = lost == first && comparison.LostIn is FieldInfo outer && outer != lost
            ? $" in '{StateComparison.NameOf(outer)}'"
            : "";
        throw new ArgumentException($"'{StateComparison.NameOf(lost)}'{holder} could not be read back exactly, so "
            + "nothing was written. Give its class, and those of its values and comparers, [GenerateSerializer] and "
            + "an [Id] for each member. Or give the member a converter, or [JsonIgnore] if it need not be stored.");
    }

    /// <summary>Whether the JSON can take a binary copy of the whole state.</summary>
    private bool HasRoom(StateCodecs codecs, object state) =>
        codecs.IsCompiled || (Json is [(byte)'{', .., (byte)'}'] && state is not IEnumerable
            && codecs.Of(state.GetType()).IgnoresOtherMembers
            && codecs.Json.Settings.MissingMemberHandling == MissingMemberHandling.Ignore);

    /// <summary>A member that an <c>[OnDeserialized]</c> method changes is not lost if it reads back without that
    /// method.</summary>
    /// <param name="changed">The members that differ after a read with such methods.</param>
    private MemberInfo? FindUnstored(StateCodecs codecs, object state, byte[] stored, List<MemberInfo> changed)
    {
        (Type declared, var bare) = (Declared, new StoredComparison(codecs));
        bare.FindLostMember(
            state, ApplicationCode.ResultOf(() => StateReader.ReadWithoutCallbacks(codecs, stored, declared)));
        return changed.Find(member => bare.Lost.Contains(member)
            || !bare.Classes.Any(type => type.IsAssignableTo(member as Type ?? member.DeclaringType)));
    }

    /// <summary>An object or a list takes <c>$exact</c> as its last member. Any other state becomes the <c>$json</c> of
    /// an object, and so does a list that contains itself.</summary>
    private byte[] Join(StateCodecs codecs, ExactValue[] exact)
    {
        if (!codecs.IsCompiled || (Json is [(byte)'{', ..] && codecs.Of(State!.GetType()).IgnoresOtherMembers
            && !exact.Any(one => one is { Kind: ExactKind.Same, SameAs: 0 }))) return ExactValues.Append(Json, exact);
        var output = new JsonOutput();
        BytesCodec.BeginJson(output);
        int shift = output.Length;
        return ExactValues.Append([.. output.Written, .. Json, (byte)'}'],
            exact.Select(one => one with { Offset = one.Offset + shift, SameAs = one.SameAs + shift }));
    }
}
