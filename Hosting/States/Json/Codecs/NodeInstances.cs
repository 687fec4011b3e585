using System.Collections;
using System.Globalization;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Walks a state beside its nodes, and sets each <see cref="StateNode.Instance"/>. The JSON alone does not
/// tell which object a value is if that has no <c>$id</c>, or if Json.NET has given the ids.</summary>
/// <param name="isRead">Whether the objects were made from the nodes, and not the nodes from the objects.</param>
internal sealed class NodeInstances(StateCodecs codecs, bool isRead)
{
    public void Attach(StateNode node, object? value)
    {
        LargeStack.EnsureRoom();
        if (value is null || node.Token is not null || node.Instance is not null) return;
        if (node.Live is not null && node.Live != value) return;
        if (node.Class is not null && node.Class != value.GetType()) return;

        node.Instance = value;
        if (node.Class is not null) AttachMembers(node, value);
        else if (value is IDictionary pairs) AttachValues(node, pairs);
        else if (value is IList items and not Array { Rank: > 1 }) AttachItems(node, items);
    }

    private void AttachMembers(StateNode node, object value)
    {
        if (codecs.Classes.ContractOf(node.Class!) is not JsonObjectContract owner) return;
        // Such a method may have moved the objects to other places.
        if (isRead && owner.OnDeserializedCallbacks.Count > 0) return;

        foreach ((string name, StateNode inner) in node.Places)
        {
            // A getter may return a new object each time, so only a field counts.
            JsonProperty? member = owner.Properties.GetProperty(name, StringComparison.Ordinal);
            if (member?.ValueProvider is StateMember { OwnField: { } field }) Attach(inner, field.GetValue(value));
        }
    }

    private void AttachValues(StateNode node, IDictionary pairs)
    {
        foreach (DictionaryEntry pair in pairs)
        {
            string? key = pair.Key is IConvertible ? Convert.ToString(pair.Key, CultureInfo.InvariantCulture) : null;
            if (key is not null && node.Places.TryGetValue(key, out StateNode? inner)) Attach(inner, pair.Value);
        }
    }

    private void AttachItems(StateNode node, IList items)
    {
        // An immutable array that was never initialized has no nodes, and cannot be counted.
        if (node.Items is [] || node.Items.Count != items.Count) return;
        for (int i = 0; i < items.Count; i++) Attach(node.Items[i], items[i]);
    }
}
