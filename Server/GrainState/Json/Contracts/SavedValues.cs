using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json;

namespace Orleans.Raft.Server;

/// <summary>Undoes what a constructor or setter does to stored values, such as adding to a list. Its other changes stay,
/// such as a child's reference to its parent.</summary>
internal sealed class SavedValues
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> s_fields = new();

    private readonly List<(object Holder, FieldInfo Field, object? Value)> _fields = [];
    private readonly List<(Array Items, Array Copy)> _arrays = [];

    /// <param name="except">An object that is not saved, although the values may refer to it.</param>
    public SavedValues(object?[] values, object? except = null)
    {
        Objects = new(ReferenceEqualityComparer.Instance) { except };
        for (Stack<object?> open = new(values); open.TryPop(out object? value);)
        {
            if (value is null or string || (value is not ValueType && !Objects.Add(value))) continue;
            if (value is Array items)
            {
                _arrays.Add((items, (Array)items.Clone()));
                if (items.GetType().GetElementType()!.IsPrimitive) continue;
                foreach (object? item in items) open.Push(item);
            }
            FieldInfo[] fields = s_fields.GetOrAdd(value.GetType(), StoredFieldsOf);
            UndoesAll &= value is ValueType || fields.Length == MemberIds.FieldsOf(value.GetType()).Length;
            foreach (FieldInfo field in fields)
            {
                open.Push(field.GetValue(value));
                _fields.Add((value, field, open.Peek()));
            }
        }
    }

    /// <summary>The values, and the stored objects inside them.</summary>
    public HashSet<object?> Objects { get; }

    public bool UndoesAll { get; } = true;

    public void Restore()
    {
        foreach ((Array items, Array copy) in _arrays) Array.Copy(copy, items, copy.Length);
        foreach ((object holder, FieldInfo field, object? value) in _fields) field.SetValue(holder, value);
    }

    private static FieldInfo[] StoredFieldsOf(Type type) => Array.FindAll(MemberIds.FieldsOf(type), field =>
        field.DeclaringType!.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true
            ? !field.FieldType.IsAssignableTo(typeof(Delegate))
            : MemberIds.Of(field.DeclaringType).Any(member => MemberIds.IsBehind(field, member.Name)
                && !field.DeclaringType.GetMember(member.Name, StateContracts.Declared)[0].IsDefined(typeof(JsonIgnoreAttribute))));
}
