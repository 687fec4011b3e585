using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.IO.Hashing;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>Hashes the method and the arguments of one named call.</summary>
/// <remarks>
/// All that Orleans sends counts, but its bytes will not do. They differ with the order of a dictionary, the scale of a
/// decimal, the sharing of objects, and every member that a class gains. So this walks the same members, by their ids,
/// and leaves out those that have their default values. Receipts have these hashes, so they must never change.
/// </remarks>
internal sealed class CallFingerprint(Serializer serializer)
{
    /// <summary>The hash of a struct's default value.</summary>
    private static readonly UInt128 s_default = UInt128.Zero;

    private static readonly ConcurrentDictionary<Type, string> s_names = [];

    /// <summary>Until an object's hash is known, its entry stands for a reference back to it.</summary>
    private readonly Dictionary<object, UInt128> _objects = new(ReferenceEqualityComparer.Instance);

    private int _depth;

    public UInt128 Of(IInvokable call)
    {
        MethodInfo method = call.GetMethod();
        string[] typeArguments = Array.ConvertAll(call.GetType().GenericTypeArguments, NameOf);
        string identity = $"{NameOf(call.GetInterfaceType())} {NameOf(method)} {string.Join(',', typeArguments)}";
        IEnumerable<SentValue> arguments = method.GetParameters()
            .Where(parameter => parameter.ParameterType != typeof(CancellationToken))
            .Where(parameter => parameter.ParameterType != typeof(GrainCancellationToken))
            .Select((parameter, place) =>
                new SentValue($"{place}", parameter.ParameterType, call.GetArgument(parameter.Position)));
        return Combine([Hash(identity), OfMembers(arguments)]);
    }

    /// <summary>As in Orleans' messages, a value's class counts only where it is not the declared one.</summary>
    public UInt128 OfDeclared(Type declared, object? value)
    {
        if (value is null) return Hash("null");
        var shape = SentShape.Of(value.GetType());
        bool isDeclared = value.GetType() == (Nullable.GetUnderlyingType(declared) ?? declared);
        // Orleans may deliver another class of collection than it was given, and references have generated classes.
        bool classCounts = !isDeclared && !shape.IsOnlyItems && value is not GrainReference;
        UInt128 hash = OfValue(value, shape, declared);
        return classCounts ? Combine([Hash(NameOf(value.GetType())), hash]) : hash;
    }

    /// <summary>Orleans knows a method by its alias or its id, or else by its signature.</summary>
    private static string NameOf(MethodInfo method) => method.GetCustomAttribute<AliasAttribute>()?.Alias
        ?? method.GetCustomAttribute<IdAttribute>()?.Id.ToString(CultureInfo.InvariantCulture)
        ?? $"{method.Name}({string.Join(',', method.GetParameters().Select(one => NameOf(one.ParameterType)))})";

    private static string NameOf(Type type) => s_names.GetOrAdd(type, static type =>
    {
        if (type.IsArray) return $"{NameOf(type.GetElementType()!)}[{type.GetArrayRank()}]";
        Type definition = MemberIds.DefinitionOf(type);
        string name = definition.GetCustomAttributes<AliasAttribute>(inherit: false).FirstOrDefault()?.Alias
            ?? definition.FullName ?? definition.Name;
        return $"{name}<{string.Join(',', type.GenericTypeArguments.Select(NameOf))}>";
    });

    private static UInt128 Hash(ReadOnlySpan<byte> bytes) => XxHash128.HashToUInt128(bytes);

    private static UInt128 Hash(string text) => Hash(MemoryMarshal.AsBytes(text.AsSpan()));

    private static UInt128 Combine(ReadOnlySpan<UInt128> hashes) => Hash(MemoryMarshal.AsBytes(hashes));

    private static UInt128 OfNumber(string text) => text is "0" or "-0" ? s_default : Hash(text);

    private UInt128 OfMembers(IEnumerable<SentValue> members)
    {
        List<UInt128> hashes = [];
        foreach (SentValue member in members)
        {
            if (member.Value is null) continue;
            UInt128 hash = OfDeclared(member.Declared, member.Value);
            bool isDefault =
                hash == s_default && member.Declared == member.Value.GetType() && member.Declared.IsValueType;
            if (!isDefault) hashes.Add(Combine([Hash(member.Id), hash]));
        }
        hashes.Sort();
        return hashes is [] ? s_default : Combine(CollectionsMarshal.AsSpan(hashes));
    }

    private UInt128 OfValue(object value, SentShape shape, Type declared) => value switch
    {
        string text => Hash($"text {text}"),
        byte[] bytes => Hash(bytes),
        bool isTrue => OfNumber(isTrue ? "1" : "0"),
        char character => OfNumber($"{(int)character}"),
        Enum member => OfNumber(member.ToString("D")),
        // This format drops the zeros at the end, so 10.50 is 10.5.
        decimal number => OfNumber(number.ToString("G29", CultureInfo.InvariantCulture)),
        IFormattable number when value.GetType().IsPrimitive =>
            OfNumber(number.ToString(null, CultureInfo.InvariantCulture)),
        DateTimeOffset moment => OfNumber($"{moment.UtcTicks}"),
        GrainReference grain => Hash($"grain {grain.GrainId}"),
        ValueType when RuntimeHelpers.Equals(value, shape.Default) => s_default,
        _ when shape.IsOpaque => Hash(serializer.SerializeToArray(value)),
        _ when shape.IsOnlyItems => OfCollection(value, shape, declared),
        _ => OfObject(value, shape, shape.ItemType),
    };

    /// <summary>
    /// The collection's own class does not count, so its items are compared with the declared type of item.
    /// </summary>
    private UInt128 OfCollection(object value, SentShape shape, Type declared)
    {
        if (_objects.TryGetValue(value, out UInt128 back)) return back;
        UInt128 hash = OfObject(value, shape, SentShape.FindItemType(declared) ?? typeof(object));
        // Another member may declare the same collection with another type of item.
        _objects.Remove(value);
        return hash;
    }

    /// <param name="itemType">Null if the object has no items.</param>
    private UInt128 OfObject(object value, SentShape shape, Type? itemType)
    {
        if (_objects.TryGetValue(value, out UInt128 known)) return known;
        RuntimeHelpers.EnsureSufficientExecutionStack();
        _objects[value] = Hash($"back to depth {_depth++}");
        UInt128 hash = OfMembers(shape.ListMembers(value));
        if (itemType is not null)
        {
            UInt128[] items = [.. ((IEnumerable)value).Cast<object?>().Select(item => OfDeclared(itemType, item))];
            if (shape.IsUnordered) Array.Sort(items);
            hash = Combine([hash, .. items]);
        }
        _depth--;
        return _objects[value] = hash;
    }
}
