using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Encodes the keys of one type as an index does, and makes them again. Thread-safe.</summary>
/// <remarks>
/// That encoding ignores the kind of a date, its offset, and the scale of a decimal. So an entry's row has these
/// <i>details</i>, in two bytes for each item of such a type.
/// </remarks>
internal sealed class EntryKeyType
{
    public const string Allowed =
        "A key is a string, a number, a date, a time, a GUID, an enum, a boolean, or a tuple of these";

    public const int MaxBytes = 1024;

    private const int MaxItems = 64;

    /// <summary>Each integer fits all that follow it in its line.</summary>
    private static readonly string[][] s_widenings =
    [
        ["SByte", "Int16", "Int32", "Int64"], ["Byte", "UInt16", "UInt32", "UInt64"],
        ["Byte", "Int16", "Int32", "Int64"], ["UInt16", "Int32", "Int64"], ["UInt32", "Int64"],
    ];

    private readonly Type _type;

    /// <summary>The types of the items, as they are declared.</summary>
    private readonly Type[] _items;

    private readonly int _detailBytes;

    /// <exception cref="InvalidOperationException">A key cannot have this type.</exception>
    public EntryKeyType(Type type)
    {
        if (!IsAllowed(type))
            throw new InvalidOperationException($"The keys of a collection cannot be of the type {type}. {Allowed}.");
        (_type, _items) = (type, [.. ItemTypesOf(type)]);
        _detailBytes = sizeof(short) * _items.Count(HasDetail);
    }

    public static bool IsAllowed(Type type) =>
        ItemTypesOf(type).ToArray() is { Length: <= MaxItems } items && items.All(item => KindOf(item) is not null);

    /// <summary>Names the types of the items, as far as the stored keys depend on them.</summary>
    public static string SignatureOf(Type type) => string.Join(',', ItemTypesOf(type).Select(item =>
        $"{(PlainOf(item) is { IsEnum: true } named ? named.GetEnumUnderlyingType() : PlainOf(item)).Name}"
        + (item == PlainOf(item) ? "" : "?")));

    /// <param name="before">The signature with which the keys were stored.</param>
    /// <returns>Null if this type can hold every such key.</returns>
    public static string? WhyUnreadable(string before, Type type)
    {
        (string[] stored, string[] own) = (before.Split(','), SignatureOf(type).Split(','));
        return stored.Length == own.Length && stored.Zip(own).All(Fits)
            ? null
            : $"its keys were stored as {before}. Keep their type, and add another collection for the new one";

        static bool Fits((string Stored, string Own) item)
        {
            if (item.Stored.EndsWith('?') && !item.Own.EndsWith('?')) return false;
            (string from, string to) = (item.Stored.TrimEnd('?'), item.Own.TrimEnd('?'));
            return from == to || s_widenings.Any(line => line.SkipWhile(name => name != from).Contains(to));
        }
    }

    /// <exception cref="ArgumentException">The key is null, or too long.</exception>
    public byte[] Encode(object? key)
    {
        ArgumentNullException.ThrowIfNull(key);
        // A tuple inside the key could be null, and would then not be read back.
        if (key is ITuple && ItemsOf(key).Length != _items.Length)
            throw new ArgumentException("A tuple inside the key is null.", nameof(key));
        return Checked(IndexValues.Encode(key), nameof(key));
    }

    public byte[] DetailsOf(object key)
    {
        if (_detailBytes == 0) return [];
        byte[] details = new byte[_detailBytes];
        int place = 0;
        foreach ((_, object? item) in _items.Zip(ItemsOf(key)).Where(one => HasDetail(one.First)))
        {
            BinaryPrimitives.WriteInt16LittleEndian(details.AsSpan(sizeof(short) * place++), item switch
            {
                DateTime moment => (short)moment.Kind,
                DateTimeOffset moment => (short)moment.TotalOffsetMinutes,
                decimal number => number.Scale,
                _ => 0,
            });
        }
        return details;
    }

    /// <exception cref="ArgumentException">A bound does not fit the keys.</exception>
    public EntrySpan SpanOf(EntryRange range, bool isDescending)
    {
        var span = EntrySpan.All(isDescending);
        if (range.FirstKey is { } first) span = span with { First = EncodeBound(first) };
        if (range.BeforeKey is { } before) span = span with { Before = EncodeBound(before) };
        return range.IsPrefix ? span with { Before = (byte[])[.. span.First.Span, IndexValues.AfterAll] } : span;

        byte[] EncodeBound(object bound)
        {
            byte[] bytes = Checked(IndexValues.Encode(bound), nameof(range));
            object?[] items = ItemsOf(bound);
            bool fits = items.Length <= _items.Length
                && items.Zip(_items).All(one => one.First is null || KindOf(one.First.GetType()) == KindOf(one.Second));
            return fits
                ? bytes
                : throw new ArgumentException($"A {bound.GetType()} is no bound for keys of {_type}.", nameof(range));
        }
    }

    /// <exception cref="InvalidDataException">The key was stored with another type.</exception>
    public object Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> details)
    {
        List<object?> items = KeyItems.Decode(key);
        if (items.Count != _items.Length || details.Length != _detailBytes) throw OfOtherType(inner: null);
        var values = new Queue<object?>(items.Count);
        try
        {
            foreach ((Type type, object? item) in _items.Zip(items))
            {
                short detail = HasDetail(type) ? BinaryPrimitives.ReadInt16LittleEndian(details) : default;
                if (HasDetail(type)) details = details[sizeof(short)..];
                values.Enqueue(ConvertItem(item, type, detail));
            }
        }
        catch (Exception failure) when (failure is FormatException or OverflowException or ArgumentException)
        {
            throw OfOtherType(failure);
        }
        return Assemble(_type, values) ?? throw OfOtherType(inner: null);
    }

    private static byte[] Checked(byte[] key, string parameter) => key.Length <= MaxBytes
        ? key
        : throw new ArgumentException($"The key has {key.Length} bytes, and at most {MaxBytes} fit.", parameter);

    private static object?[] ItemsOf(object key) => IndexValues.ItemsOfAll(key).Single();

    private static bool IsTuple(Type type) => type.IsGenericType && type.IsAssignableTo(typeof(ITuple))
        && type.Assembly == typeof(ITuple).Assembly;

    private static IEnumerable<Type> ItemTypesOf(Type type) =>
        IsTuple(type) ? type.GenericTypeArguments.SelectMany(ItemTypesOf) : [type];

    private static Type PlainOf(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    private static bool HasDetail(Type type) =>
        PlainOf(type) is var plain
        && (plain == typeof(DateTime) || plain == typeof(DateTimeOffset) || plain == typeof(decimal));

    private static ValueKind? KindOf(Type item) => PlainOf(item) switch
    {
        var type when type == typeof(DateTimeOffset) || type == typeof(DateOnly) => ValueKind.Date,
        var type when type == typeof(TimeSpan) || type == typeof(TimeOnly) => ValueKind.Time,
        var type when type == typeof(Guid) => ValueKind.Guid,
        var type => Type.GetTypeCode(type) switch
        {
            TypeCode.Boolean => ValueKind.Boolean,
            TypeCode.Char or TypeCode.String => ValueKind.Text,
            >= TypeCode.SByte and <= TypeCode.Decimal => ValueKind.Number,
            TypeCode.DateTime => ValueKind.Date,
            _ => null,
        },
    };

    private static object? Assemble(Type type, Queue<object?> values) => IsTuple(type)
        ? type.GetConstructor(type.GenericTypeArguments)!
            .Invoke(Array.ConvertAll(type.GenericTypeArguments, part => Assemble(part, values)))
        : values.Dequeue();

    /// <exception cref="FormatException">The item is of another kind.</exception>
    private static object? ConvertItem(object? item, Type declared, short detail)
    {
        Type type = PlainOf(declared);
        return item switch
        {
            null when !declared.IsValueType || type != declared => null,
            KeyNumber number when type == typeof(decimal) =>
                (decimal)Parse(number, type) + new decimal(0, 0, 0, isNegative: false, checked((byte)detail)),
            KeyNumber number when type.IsEnum => Enum.ToObject(type, Parse(number, type.GetEnumUnderlyingType())),
            KeyNumber number when KindOf(type) == ValueKind.Number => Parse(number, type),
            string and [var only] when type == typeof(char) => only,
            DateTime moment when type == typeof(DateTime) => DateTime.SpecifyKind(moment, (DateTimeKind)detail),
            DateTime moment when type == typeof(DateTimeOffset) =>
                new DateTimeOffset(moment.Ticks, TimeSpan.Zero).ToOffset(TimeSpan.FromMinutes(detail)),
            DateTime moment when type == typeof(DateOnly) => DateOnly.FromDateTime(moment),
            TimeSpan time when type == typeof(TimeOnly) => new TimeOnly(time.Ticks),
            not null when item.GetType() == type => item,
            _ => throw new FormatException($"The item is no {declared}."),
        };

        static object Parse(KeyNumber number, Type type) =>
            Convert.ChangeType(number.Text, type, CultureInfo.InvariantCulture);
    }

    /// <summary>The message has no part of the key, because a rehearsal shows no stored values.</summary>
    private InvalidDataException OfOtherType(Exception? inner) =>
        new($"The key of an entry cannot be read as {_type}.", inner);
}
