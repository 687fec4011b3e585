using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>Undoes what a constructor or setter does to stored values, such as adding to a list. Its other changes stay,
/// such as a child's reference to its parent.</summary>
internal sealed class SavedValues
{
    private static readonly ConcurrentDictionary<(Type, bool), FieldInfo[]> s_fields = new();

    private readonly List<(object Holder, FieldInfo Field, object? Value)> _fields = [];
    private readonly List<(Array Items, Array Copy)> _arrays = [];

    /// <param name="except">An object that is not saved, although the values may refer to it.</param>
    /// <param name="isForView">Whether public members without ids are saved too, but no zero or null: the stored state
    /// may have lacked that member.</param>
    public SavedValues(object?[] values, object? except = null, bool isForView = false)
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
            FieldInfo[] fields = s_fields.GetOrAdd((value.GetType(), isForView), StoredFieldsOf);
            UndoesAll &= value is ValueType || fields.Length == MemberIds.FieldsOf(value.GetType()).Length;
            foreach (FieldInfo field in fields)
            {
                open.Push(field.GetValue(value));
                if (!isForView || !MemberIds.IsOwn(field.DeclaringType!) || !IsZero(open.Peek()))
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

    private static bool IsZero(object? value) =>
        value is null || (value is ValueType && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType())));

    private static FieldInfo[] StoredFieldsOf((Type Type, bool IsForView) key) =>
        Array.FindAll(MemberIds.FieldsOf(key.Type), field => IsStored(field, field.DeclaringType!, key.IsForView));

    private static bool IsStored(FieldInfo field, Type level, bool isForView)
    {
        if (level.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true)
            return !field.FieldType.IsAssignableTo(typeof(Delegate));
        PropertyInfo[] shown = isForView && MemberIds.IsOwn(level)
            ? level.GetProperties(StateContracts.Declared & ~BindingFlags.NonPublic)
            : [];
        return MemberIds.Of(level).Select(member => member.Name).Concat(shown.Select(member => member.Name)).Any(name =>
            MemberIds.IsBehind(field, name)
            && !level.GetMember(name, StateContracts.Declared)[0].IsDefined(typeof(JsonIgnoreAttribute)));
    }
}
