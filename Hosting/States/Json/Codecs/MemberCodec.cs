using System.Linq.Expressions;
using System.Reflection;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>One member of a class.</summary>
internal abstract class MemberCodec(JsonObjectContract owner, JsonProperty property, StateCodecs codecs)
{
    /// <summary>Begins the name of an extra member that holds a value like <c>0.00m</c>, in Orleans' binary format.
    /// Json.NET leaves such a value out, because it equals the default.</summary>
    public const string ExactPrefix = "$exact:";

    public JsonProperty Property => property;

    public StateMember Access { get; } = (StateMember)property.ValueProvider!;

    /// <summary>The position in <see cref="ClassMembers.All"/>.</summary>
    public int Index { get; set; }

    /// <summary>Whether the member is likely to stand in front of a private one with <c>[Id]</c>.</summary>
    public bool RepeatsHidden { get; } = property.ValueProvider is StateMember { IsFacade: true }
        && owner.Properties.Any(other => other.ValueProvider is StateMember { IsHidden: true });

    public string Name => property.PropertyName!;

    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(property.PropertyName!);

    /// <summary>The name as it stands between quotes.</summary>
    public byte[] EscapedName { get; } = JsonOutput.Quote(property.PropertyName!)[1..^1];

    public Codec Declared => field ??= codecs.Of(property.PropertyType!);

    /// <inheritdoc cref="ObjectMaker.ParameterOf"/>
    public int Parameter { get; } = property.ValueProvider is StateMember own ? own.Maker.ParameterOf(own) : -1;

    /// <summary>Whether no setter or constructor takes the stored value.</summary>
    public bool IsComputed => !Access.CanAssign && Parameter < 0;

    /// <summary>Whether Json.NET gives the member's value an <c>$id</c>.</summary>
    public bool HasId { get; } =
        property.ValueProvider is StateMember { CanAssign: true } || owner.CreatorParameters.Contains(property.PropertyName!);

    /// <summary>The comparer of the member's initial value.</summary>
    public Lazy<object?> InitialComparer => field ??= new(() => Access.Maker.InitialComparerOf(Access));

    public static MemberCodec Create(JsonObjectContract owner, JsonProperty property, StateCodecs codecs) =>
        (MemberCodec)Activator.CreateInstance(
            typeof(MemberCodec<>).MakeGenericType(property.PropertyType!), owner, property, codecs)!;

    /// <summary>Writes a comma, the name and the value, unless Json.NET leaves the member out.</summary>
    /// <returns>Whether <c>$defaults</c> is to name the member.</returns>
    public abstract bool Write(StateWriter writer, object target);

    public override string ToString() => $"{owner.CreatedType}.{property.UnderlyingName}";
}

internal sealed class MemberCodec<T> : MemberCodec
{
    private readonly T _default = typeof(T).IsValueType ? Activator.CreateInstance<T>() : default!;
    private readonly byte[] _label;
    private readonly Func<object, T>? _get;
    private readonly bool _omitsDefault;
    private readonly Lazy<byte[]?> _zeroBytes;

    // A build that lacks a member of a struct may write the others in full. That member would then read as its initial
    // value, unless the JSON has said that it is zero. Null unless the member holds a struct of the application.
    private readonly Lazy<bool>? _hasInitialValues;

    // The members of a struct that is zero may become nullable, so the default alone does not tell their values.
    private readonly bool _hasMembers = default(T) is not (null or Enum) && MemberIds.IsOwn(typeof(T))
        && MemberIds.IsMarked(typeof(T));

    public MemberCodec(JsonObjectContract owner, JsonProperty property, StateCodecs codecs)
        : base(owner, property, codecs)
    {
        _label = [.. ",\""u8, .. EscapedName, .. "\":"u8];
        _get = property.Readable ? CompileGetter(property) : null;
        _zeroBytes = new(() => ToBinary(codecs, _default));
        if (default(T) is not (null or Enum) && MemberIds.IsOwn(typeof(T)) && !IsComputed && property.Converter is null)
            _hasInitialValues = new(() => Declared is ObjectCodec codec && codec.Maker.SetsInitialValues());
        // Json.NET compares a character with the number zero, which it never equals.
        _omitsDefault = (property.DefaultValueHandling != DefaultValueHandling.Include && typeof(T) != typeof(char))
            || (_default is null && property.NullValueHandling != NullValueHandling.Include);
    }

    public override bool Write(StateWriter writer, object target)
    {
        if (_get is null || Property.ShouldSerialize?.Invoke(target) == false) return false;
        T value;
        try
        {
            value = _get(target);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return IsComputed || writer.IsComputed ? false
                : throw new ArgumentException(
                    $"The getter of '{this}' throws, so nothing was written. {failure.Message}", failure);
        }
        // Only the constructor sets such a field, and it may change the value.
        writer.IsInDoubt |= Parameter >= 0 && Access.HasUnassignedField && !writer.IsComputed;
        bool isDefault = IsDefault(value);
        if (isDefault && _omitsDefault && _hasInitialValues?.Value != true)
        {
            if (_hasMembers || !IsExactDefault(value)) KeepExact(writer, target, value);
            return Access.CanAssign;
        }
        writer.Output.Add(_label);
        if (Property.Converter is { } converter && value is not null)
            writer.WriteByJsonNet(value, typeof(T), converter);
        else if (Declared is LeafCodec<T> leaf && value is not null) leaf.Write(writer.Output, value);
        else WriteNested(writer, target, value);
        return isDefault && Access.CanAssign;
    }

    private Func<object, T> CompileGetter(JsonProperty property)
    {
        Type owner = property.DeclaringType!;
        MemberInfo? member = owner.GetMember(property.UnderlyingName!, MemberTypes.Field | MemberTypes.Property,
            StateContracts.Declared).FirstOrDefault(one => one is not PropertyInfo other || other.GetIndexParameters() is []);
        // Json.NET also stores a static member that has its attribute.
        if (member is null) return instance => (T)Access.Get(instance)!;
        ParameterExpression target = Expression.Parameter(typeof(object));
        return Expression.Lambda<Func<object, T>>(
            Expression.MakeMemberAccess(Expression.Convert(target, owner), member), target).Compile();
    }

    private bool IsDefault(T value) =>
        _default is null ? value is null : EqualityComparer<T>.Default.Equals(value, _default);

    /// <param name="value">Equals the default.</param>
    private bool IsExactDefault(T value) => default(T) is null || StructValues.AreSame(value, _default);

    private void KeepExact(StateWriter writer, object target, T value)
    {
        if (IsComputed || writer.IsComputed) return;
        if ((Access.DefaultIsZero && IsExactDefault(value) ? _zeroBytes.Value : ToBinary(writer.Codecs, value)) is not { } exact)
        {
            if (IsExactDefault(value)) return;
            // A read prefers this value to the default that the list names.
            writer.Output.Add(_label);
            if (Property.Converter is { } converter) writer.WriteByJsonNet(value!, typeof(T), converter);
            else WriteNested(writer, target, value);
            return;
        }
        writer.Output.Add(',');
        writer.Output.AddString(ExactPrefix + Name);
        writer.Output.Add(':');
        writer.Output.AddBase64(exact);
    }

    /// <summary>Null with an application's converter, which alone decides what is stored. Also null for a struct
    /// with members that is not zero, because a build that lacks one of them finds it only in JSON.</summary>
    private byte[]? ToBinary(StateCodecs codecs, T value) =>
        Property.Converter is not null || Declared is ConvertedCodec { IsOrleans: false } ? null
        : Declared is LeafCodec<T> || IsExactDefault(value) ? codecs.Binary.TryWrite(value, out _)
        : _hasMembers ? null : codecs.ExactCopyOf(value!);

    private void WriteNested(StateWriter writer, object target, object? value)
    {
        // A read fills the object that such a getter shows, so it is a part of the state.
        bool isKept = IsComputed && !writer.IsComputed && Access.ShowsUnstoredField(target, value);
        writer.IsInDoubt |= isKept && value is not System.Collections.IEnumerable;
        bool isShown = IsComputed && !(isKept && value is System.Collections.IEnumerable);
        (MemberCodec? member, int depth, bool isComputed) = (writer.Member, writer.MemberDepth, writer.IsComputed);
        (writer.Member, writer.MemberDepth, writer.IsComputed) = (this, writer.Depth, isComputed || isShown);
        writer.WriteObject(value, Declared);
        (writer.Member, writer.MemberDepth, writer.IsComputed) = (member, depth, isComputed);
    }
}
