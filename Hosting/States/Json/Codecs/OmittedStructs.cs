using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Adds the structs that a write has left out, although they have unknown members.</summary>
/// <remarks>A struct that equals its default is not written. But this build compares only the members that it knows.
/// </remarks>
/// <param name="lastId">The highest <c>$id</c> in the state that is written.</param>
internal sealed class OmittedStructs(StateCodecs codecs, int lastId)
{
    /// <summary>The highest <c>$id</c>, with those of the added structs.</summary>
    public int LastId { get; private set; } = lastId;

    /// <inheritdoc cref="WrittenState.IsInDoubt"/>
    public bool IsInDoubt { get; private set; }

    /// <param name="stored">The object that the written one continues.</param>
    public void AddTo(StateNode written, StateNode stored)
    {
        if (written.Class is null || !stored.HoldsUnknown) return;
        foreach ((string name, StateNode old) in stored.Places)
        {
            if (old is not { HoldsUnknown: true, Class.IsValueType: true } || written.Places.ContainsKey(name)
                || (codecs.Classes.ContractOf(written.Class) as JsonObjectContract)?.Properties
                    .GetProperty(name, StringComparison.Ordinal)?.ValueProvider
                    is not StateMember { Default: { } value, Property.Readable: true } member) continue;
            // The application's own code may have left the member out.
            if (!TryUnlist(written, name) && (member.IsWanted ?? member.Property.GetIsSpecified) is not null) continue;
            written.Places[name] = NodeOf(TakeExact(written, name) ?? value, member.Type);
            written.Parts.Add(new(name, written.Places[name]));
        }
    }

    /// <returns>False if <c>$defaults</c> does not have the name.</returns>
    private static bool TryUnlist(StateNode written, string name)
    {
        int list = written.Parts.FindIndex(part => part.Name == "$defaults");
        List<string> names = list < 0 ? [] : [.. TextOf(written.Parts[list]).Split(',')];
        if (!names.Remove(name)) return false;
        written.Parts[list] = new("$defaults", new StateNode { Token = JsonOutput.Quote(string.Join(',', names)) });
        return true;
    }

    private static string TextOf(NodePart part) => JsonElement.Parse(part.Value.Token!).GetString()!;

    /// <summary>Removes and returns the member's exact default; null if the JSON has none.</summary>
    private object? TakeExact(StateNode written, string name)
    {
        int position = written.Parts.FindIndex(part => part.Name == MemberCodec.ExactPrefix + name);
        if (position < 0) return null;
        byte[] exact = Convert.FromBase64String(TextOf(written.Parts[position]));
        written.Parts.RemoveAt(position);
        return codecs.Binary.Read(exact);
    }

    private StateNode NodeOf(object value, Type declared)
    {
        WrittenState alone = codecs.IsCompiled
            ? StateWriter.Write(codecs, value, declared, UnknownMembers.LeftOut)
            : new(value, declared, codecs.Json.Write(value, declared), Exact: [], IsInDoubt: true);
        var graph = new StateGraph(codecs, alone.Json, new(codecs, mayLoad: false),
            alone.Exact.ToLookup(entry => entry.Offset), liveOf: (_, _) => null)
        {
            IdOffset = LastId,
        };
        StateNode node = graph.Parse(value, declared);
        new NodeInstances(codecs, isRead: false).Attach(node, value);
        (LastId, IsInDoubt) = (graph.LastId, IsInDoubt || alone.IsInDoubt);
        return node;
    }
}
