using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.States;

/// <summary>Json.NET with the silo's settings. It defines the format, and handles the values that have no compiled
/// codec.</summary>
internal sealed class JsonNet
{
    /// <summary>How deep objects and collections may be nested.</summary>
    public const int MaxNesting = 1000;

    /// <summary>Twice <see cref="MaxNesting"/> and more, because a list takes two levels of JSON.</summary>
    public const int MaxDepth = 4096;

    private static readonly string UsualTimeFormat = new JsonSerializerSettings().DateFormatString;

    private readonly JsonSerializerSettings _writes;
    private readonly JsonSerializerSettings _reads;
    private readonly JsonSerializerSettings _trials;

    /// <param name="noteWritten">Gets each type before it is first written.</param>
    public JsonNet(JsonSerializerSettings ofSilo, TypeManifestOptions manifest, TypeResolver resolver, StateJsonLog log,
        Action<Type> noteWritten)
    {
        Aliases = new(manifest.WellKnownTypeAliases);
        Moved = new(resolver, Aliases);
        (_writes, _trials) = (Copy(ofSilo, reads: false), Copy(ofSilo, reads: true));
        _reads = Copy(ofSilo, reads: true, log.ConstructorThrows);
        ((StateContracts)_writes.ContractResolver!).NoteResolved = noteWritten;
        ((StateContracts)_writes.ContractResolver).NoteIgnored =
            ((StateContracts)_reads.ContractResolver!).NoteIgnored = log.IgnoresId;
        Settings = JsonSerializer.CreateDefault(_reads);
        HasErrorHandler = (_reads.Error ?? JsonConvert.DefaultSettings?.Invoke()?.Error) is not null;
    }

    /// <summary>The classes for the stored names that this build does not have.</summary>
    public ConcurrentDictionary<string, Type> Aliases { get; }

    public MovedClasses Moved { get; }

    /// <summary>The settings for reading, with <see cref="JsonConvert.DefaultSettings"/> applied.</summary>
    public JsonSerializer Settings { get; }

    public bool HasErrorHandler { get; }

    /// <summary>False if the application's settings convert times, for example to UTC.</summary>
    public bool KeepsTimes => Settings is
    {
        DateFormatHandling: DateFormatHandling.IsoDateFormat, DateTimeZoneHandling: DateTimeZoneHandling.RoundtripKind,
    } && Settings.DateFormatString == UsualTimeFormat;

    /// <summary>Whether the settings are Orleans' own, apart from converters and names. The codecs know no
    /// others.</summary>
    /// <remarks>A handler in <see cref="JsonConvert.DefaultSettings"/> does not count. Earlier releases used the codecs
    /// with such a handler, and Json.NET cannot read all that they wrote.</remarks>
    public bool IsUsual => Settings is
    {
        ContractResolver: StateContracts { IsUsual: true }, TypeNameHandling: TypeNameHandling.All,
        Formatting: Formatting.None,
        PreserveReferencesHandling: PreserveReferencesHandling.Objects, NullValueHandling: NullValueHandling.Ignore,
        DefaultValueHandling: DefaultValueHandling.Ignore, MissingMemberHandling: MissingMemberHandling.Ignore,
        ConstructorHandling: ConstructorHandling.AllowNonPublicDefaultConstructor, EqualityComparer: null,
        ObjectCreationHandling: ObjectCreationHandling.Auto, ReferenceLoopHandling: ReferenceLoopHandling.Error,
        MetadataPropertyHandling: MetadataPropertyHandling.Default, StringEscapeHandling: StringEscapeHandling.Default,
        DateParseHandling: DateParseHandling.DateTime, FloatFormatHandling: FloatFormatHandling.String,
        FloatParseHandling: FloatParseHandling.Double, TraceWriter: null, Culture.Name: "",
    } && KeepsTimes && _reads is { Error: null, ReferenceResolverProvider: null };

    /// <param name="references">The objects of the state that the value is a part of; null if it stands alone.</param>
    /// <param name="converter">The converter of the member that holds the value.</param>
    public byte[] Write(object? value, Type declared, IReferenceResolver? references = null,
        JsonConverter? converter = null)
    {
        if (converter is not { CanWrite: true } && Nullable.GetUnderlyingType(declared) is not null)
            return WriteNullable(value, declared, references);
        JsonSerializer serializer = Create(_writes, references);
        if (value is not null) converter ??= WholeDecimals.For(declared, serializer.Converters);
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        using (var writer = new JsonTextWriter(text) { Formatting = serializer.Formatting })
        {
            if (converter is { CanWrite: true }) converter.WriteJson(writer, value, serializer);
            else serializer.Serialize(writer, value, declared);
        }
        return Encoding.UTF8.GetBytes(text.ToString());
    }

    /// <param name="existing">The member's initial value, if that is to be filled.</param>
    /// <param name="isTrial">See <see cref="ReadTrial"/>.</param>
    /// <inheritdoc cref="Write"/>
    public object? Read(ReadOnlySpan<byte> json, Type declared, IReferenceResolver? references = null,
        JsonConverter? converter = null, object? existing = null, bool isTrial = false)
    {
        LargeStack.EnsureRoom(DepthOf(json));
        string text = Encoding.UTF8.GetString(json);
        if (string.IsNullOrWhiteSpace(text)) return null;
        JsonSerializer serializer = Create(isTrial ? _trials : _reads, references);
        serializer.DefaultValueHandling &= ~DefaultValueHandling.Ignore;
        bool fills = existing is not null && converter is not { CanRead: true };
        using var reader = new JsonTextReader(new StringReader(fills ? $"{{\"Value\":{text}}}" : text));
        reader.MaxDepth = serializer.MaxDepth;
        // Orleans' converters would take a grain's key for a date, and change it.
        if (declared == typeof(GrainId) || declared.IsAssignableTo(typeof(IAddressable)))
            reader.DateParseHandling = DateParseHandling.None;
        if (converter is { CanRead: true } && reader.Read())
            return converter.ReadJson(reader, declared, existing, serializer);
        serializer.CheckAdditionalContent = true;
        if (!fills) return serializer.Deserialize(reader, declared);
        OwnObjects.Add(existing!);
        var holder = (IHolder)Activator.CreateInstance(typeof(Holder<>).MakeGenericType(declared), [existing])!;
        serializer.Populate(reader, holder);
        return holder.Value;
    }

    /// <summary>
    /// Reads what was just written, as a check. A trial is stricter and cheaper than a read: it fails if a constructor
    /// throws, and does not repair what a constructor or a setter has changed. Such a value gets a binary copy.
    /// </summary>
    public object? ReadTrial(byte[] json, Type declared) => LargeStack.IfNeeded(() => Read(json, declared, isTrial: true));

    /// <summary>Json.NET uses the contract of a nullable type only for a member or an item.</summary>
    private byte[] WriteNullable(object? value, Type declared, IReferenceResolver? references)
    {
        var one = Array.CreateInstance(declared, 1);
        one.SetValue(value, 0);
        byte[] json = Write(one, one.GetType(), references);
        ReadOnlySpan<byte> start = "\"$values\":["u8;
        return json[(json.AsSpan().IndexOf(start) + start.Length)..^"]}".Length];
    }

    private static int DepthOf(ReadOnlySpan<byte> json)
    {
        (int depth, int deepest, int quote) = (0, 0, 0);
        for (int i = 0; i < json.Length; i++)
        {
            char next = (char)json[i];
            if (next == '\\') i++;
            else if (quote != 0) quote = next == quote ? 0 : quote;
            else if (next is '"' or '\'') quote = next;
            else if (next is '{' or '[') deepest = Math.Max(deepest, ++depth);
            else if (next is '}' or ']') depth--;
        }
        return deepest;
    }

    private static JsonSerializer Create(JsonSerializerSettings settings, IReferenceResolver? references)
    {
        JsonSerializer serializer = JsonSerializer.CreateDefault(settings);
        if (references is not null) serializer.ReferenceResolver = references;
        return serializer;
    }

    /// <summary>Works on a copy of the silo's JSON settings, because other providers use them too.</summary>
    private JsonSerializerSettings Copy(JsonSerializerSettings ofSilo, bool reads, Action<Type, Exception>? warn = null)
    {
        var settings = new JsonSerializerSettings(ofSilo);
        if (settings.MaxDepth == new JsonSerializerSettings().MaxDepth) settings.MaxDepth = MaxNesting;
        if (settings.SerializationBinder is { } binder)
            settings.SerializationBinder = new MissingClassBinder(binder, Moved);
        settings.ContractResolver =
            new StateContracts(settings.ContractResolver ?? new DefaultContractResolver(), settings, reads, warn);
        return settings;
    }

    private interface IHolder
    {
        object? Value { get; }
    }

    /// <summary>Json.NET fills an existing value only if it is a member of an object.</summary>
    private sealed class Holder<T>(T value) : IHolder
    {
        // With this, the contract has no constructor with parameters.
        private Holder() : this(default!)
        {
        }

        public T Value { get; private set; } = value;

        object? IHolder.Value => Value;
    }
}
