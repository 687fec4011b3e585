using System.Linq.Expressions;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>One member of a class.</summary>
internal abstract class MemberCodec(JsonObjectContract owner, JsonProperty property, StateCodecs codecs)
{
    /// <summary>Begins the name of an extra member that holds a value like <c>0.00m</c>, in Orleans' binary format,
    /// or the members of a struct. Json.NET leaves such a value out, because it equals the default.</summary>
    public const string ExactPrefix = "$exact:";

    public JsonProperty Property => property;

    public string Name => property.PropertyName!;

    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(property.PropertyName!);

    /// <summary>The name as it stands in <c>$defaults</c>, between two commas.</summary>
    public byte[] Listed { get; } = JsonOutput.Quote($",{property.PropertyName},")[1..^1];

    public int Index { get; set; }

    public StateMember Access { get; } = (StateMember)property.ValueProvider!;

    /// <summary>The default of the member's type, were it not nullable.</summary>
    public object? Zero { get; } = DefaultsMember.ZeroOf(property.PropertyType!);

    public object? Default { get; } = property.PropertyType!.IsValueType ? Activator.CreateInstance(property.PropertyType) : null;

    /// <summary>Whether another build may have meant other values by the struct's default.</summary>
    public bool HasVagueDefault { get; } = StructValues.HasVagueDefault(property.PropertyType!);

    /// <summary>A converter may write null to leave a value out.</summary>
    public bool TakesNull => Default is null && property.Converter is null && Declared is not ConvertedCodec;

    public Codec Declared => field ??= codecs.Of(property.PropertyType!);

    /// <summary>The position of the constructor's parameter that gets the member's value, or -1.</summary>
    public int Parameter { get; } = ContractRules.ArgumentOf(owner, property);

    public Type? ParameterType => field ??= Parameter < 0 ? null : owner.CreatorParameters[Parameter].PropertyType;

    /// <summary>Whether no setter or constructor takes the stored value.</summary>
    public bool IsFixed { get; } = !property.Writable && ContractRules.ArgumentOf(owner, property) < 0;

    /// <summary>Whether the member gets no stored value, not even through its field.</summary>
    public bool IsComputed => IsFixed && !Access.IsRestored;

    /// <summary>Whether Json.NET gives the member's value an <c>$id</c>.</summary>
    public bool HasId { get; } = DefaultsMember.CanName(property) || owner.CreatorParameters.Contains(property.PropertyName!);

    /// <summary>The comparer of the member's initial value.</summary>
    public Lazy<object?> InitialComparer { get; set; } = null!;

    public static MemberCodec Create(JsonObjectContract owner, JsonProperty property, StateCodecs codecs) =>
        (MemberCodec)Activator.CreateInstance(
            typeof(MemberCodec<>).MakeGenericType(property.PropertyType!), owner, property, codecs)!;

    /// <summary>Writes a comma, the name and the value, unless Json.NET leaves the member out.</summary>
    /// <returns>Whether <c>$defaults</c> is to name the member.</returns>
    public abstract bool Write(StateWriter writer, object target);

    /// <summary>Reads a value that is one token and needs no conversion; null for any other.</summary>
    public abstract object? ReadLeaf(ref System.Text.Json.Utf8JsonReader json);

    /// <summary>Whether the member has exactly this value.</summary>
    public abstract bool Holds(object target, object? value);

    /// <summary>Undoes a change. A setter may have copied an object, so only its plain values can be compared.</summary>
    public void Restore(object target, object? value)
    {
        if ((value is null ? Default is null : !Access.RunsCode || value is ValueType or string) && !Holds(target, value))
            Access.Assign(target, value);
    }

    public override string ToString() => $"{owner.CreatedType}.{property.UnderlyingName}";
}

internal sealed class MemberCodec<T> : MemberCodec
{
    private readonly T _default = typeof(T).IsValueType ? Activator.CreateInstance<T>() : default!;
    private readonly byte[] _label;
    private readonly Func<object, T>? _get;
    private readonly LeafCodec<T>? _leaf;
    private readonly bool _omitsDefault;
    private readonly bool _isOwn = MemberIds.IsOwn(typeof(T));

    public MemberCodec(JsonObjectContract owner, JsonProperty property, StateCodecs codecs)
        : base(owner, property, codecs)
    {
        _label = [.. ",\""u8, .. Listed[1..^1], .. "\":"u8];
        _get = property.Readable ? CompileGetter() : null;
        _leaf = property.Converter is null ? Declared as LeafCodec<T> : null;
        // Json.NET compares a character with the number zero, which it never equals.
        _omitsDefault = (property.DefaultValueHandling != DefaultValueHandling.Include && typeof(T) != typeof(char))
            || (_default is null && property.NullValueHandling != NullValueHandling.Include);
    }

    public override bool Write(StateWriter writer, object target)
    {
        if (_get is null || Property.ShouldSerialize?.Invoke(target) == false) return false;
        T value = _get(target);
        bool isDefault = IsDefault(value);
        if (isDefault && _omitsDefault)
        {
            if (!IsExactDefault(value)) KeepAlmostDefault(writer, value!);
            else if (default(T) is not null && _isOwn && Declared.ByMembers is { } members) KeepMembers(writer, value!, members);
            return Property.Writable || Access.IsRestored;
        }
        writer.Output.Add(_label);
        if (_leaf is not null && value is not null) _leaf.Write(writer.Output, value);
        else if (Property.Converter is { } converter && value is not null)
            writer.WriteByJsonNet(value, typeof(T), converter);
        else WriteNested(writer, target, value);
        return isDefault && Property.Writable;
    }

    public override object? ReadLeaf(ref System.Text.Json.Utf8JsonReader json) =>
        _leaf is not null && _leaf.TryRead(ref json, out T value) ? value : null;

    public override bool Holds(object target, object? value)
    {
        try
        {
            return _get is not null && _get(target) is var held && (typeof(T).IsValueType
                ? EqualityComparer<T>.Default.Equals(held, (T)value!) && StructValues.AreSame(held, (T)value!)
                : held is string text ? text == value as string : (object?)held == value);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // A getter may refuse to run before the member is set.
            return false;
        }
    }

    private Func<object, T> CompileGetter()
    {
        ParameterExpression target = Expression.Parameter(typeof(object));
        Expression? instance = Access.IsStatic ? null : Expression.Convert(target, Property.DeclaringType!);
        return Expression.Lambda<Func<object, T>>(Expression.MakeMemberAccess(instance, Access.Info), target).Compile();
    }

    private bool IsDefault(T value) =>
        _default is null ? value is null : EqualityComparer<T>.Default.Equals(value, _default);

    /// <param name="value">Equals the default.</param>
    private bool IsExactDefault(T value) => default(T) is null || StructValues.AreSame(value, _default);

    /// <summary>A later build of a struct may have another default.</summary>
    private void KeepMembers(StateWriter writer, object value, ObjectCodec codec)
    {
        if (IsComputed || writer.IsComputed || Property.Converter is not null) return;
        WriteExactName(writer.Output);
        codec.WriteDefault(writer, value);
    }

    private void WriteExactName(JsonOutput output)
    {
        output.Add(",\"$exact:"u8);
        output.Add(_label.AsSpan(2));
    }

    private void KeepAlmostDefault(StateWriter writer, object value)
    {
        if (IsComputed || writer.IsComputed) return;
        // An application's converter alone decides what is stored.
        if (Property.Converter is not null || Declared is ConvertedCodec { IsOrleans: false }
            || writer.Codecs.Binary.TryWrite(value, out _) is not { } exact)
        {
            writer.Codecs.Log.Loses($"{this}", "a value that equals the default becomes the default");
            return;
        }
        WriteExactName(writer.Output);
        writer.Output.AddBase64(exact);
    }

    private void WriteNested(StateWriter writer, object target, object? value)
    {
        (MemberCodec? member, object? owner, int depth, bool isComputed) =
            (writer.Member, writer.Owner, writer.MemberDepth, writer.IsComputed);
        (writer.Member, writer.Owner, writer.MemberDepth, writer.IsComputed) =
            (this, target, writer.Depth, isComputed || IsComputed);
        writer.WriteObject(value, Declared);
        (writer.Member, writer.Owner, writer.MemberDepth, writer.IsComputed) = (member, owner, depth, isComputed);
    }
}
