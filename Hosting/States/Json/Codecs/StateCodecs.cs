using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using JsonConverter = Newtonsoft.Json.JsonConverter;

namespace Orleans.Raft.States;

/// <summary>Chooses the codec of each type, and holds what the codecs share. Thread-safe.</summary>
internal sealed class StateCodecs
{
    private readonly ConcurrentDictionary<Type, Codec> _byType = new();
    private readonly ConcurrentDictionary<string, Codec> _byName = new();
    private readonly ConcurrentDictionary<Type, JsonConverter?> _converters = new();

    public StateCodecs(StateJsonLog log, MemberNames names, Serializer serializer, TypeResolver resolver,
        IOptions<OrleansJsonSerializerOptions> options, IOptions<TypeManifestOptions> manifest,
        IConfiguration? configuration = null)
    {
        Log = log;
        Json = new(options.Value.JsonSerializerSettings, manifest.Value, resolver, log,
            written => Classes!.Add(written));
        IsCompiled = Json.IsUsual;
        Binary = new(serializer);
        Names = names;
        Classes = new(Json.Settings, Names);
        Unknown = new(this);
        Replacements = new(this, configuration);
    }

    /// <summary>False if the application's settings leave all states to Json.NET.</summary>
    public bool IsCompiled { get; }

    public JsonNet Json { get; }

    public BinaryValues Binary { get; }

    public StateJsonLog Log { get; }

    public MemberNames Names { get; }

    public StoredClasses Classes { get; }

    public UnknownMembers Unknown { get; }

    public ReplacementRules Replacements { get; }

    public Codec Of(Type type) => _byType.GetOrAdd(type, static (type, codecs) => codecs.Create(type), this);

    /// <summary>For a value that Json.NET gets by itself, such as a whole state. It is never nullable.</summary>
    public Codec OfRoot(Type type) => Of(Nullable.GetUnderlyingType(type) ?? type);

    /// <summary>Finds the codec for a stored <c>$type</c>; null if that cannot stand for the declared type.</summary>
    public Codec? Find(string name, Codec declared)
    {
        if (!_byName.TryGetValue(name, out Codec? codec))
        {
            Type? type = TypeName.TryBind(name, Json.Settings) ?? Resolve(name);
            if (type is null || type.ContainsGenericParameters) return null;
            if (!type.IsAssignableTo(declared.Type)) return StoredClasses.MayBecome(type, declared.Type) ? declared : null;
            _byName[name] = codec = Of(type);
        }
        return codec.MayBeNamed && codec.Type.IsAssignableTo(declared.Type) && codec.CanStandFor(declared) ? codec
            : StoredClasses.MayBecome(codec.Type, declared.Type) ? declared
            : null;
    }

    public JsonConverter? ConverterOf(Type type) => _converters.GetOrAdd(type, static (type, settings) =>
        settings.ContractResolver.ResolveContract(type).Converter
            ?? settings.Converters.FirstOrDefault(one => one.CanConvert(type)),
        Json.Settings);

    /// <summary>
    /// The value in Orleans' binary format. Null if that fails, would show what the application hides, or loses
    /// something, such as a member without an id.
    /// </summary>
    public byte[]? ExactCopyOf(object value)
    {
        var comparison = new StoredComparison(this, isBinary: true);
        return Binary.TryWrite(value, out object? copy) is { } bytes && comparison.FindLostMember(value, copy) is null
            && !comparison.MetHidden ? bytes : null;
    }

    /// <summary>Learns what later builds call this build's classes, so that it can read the states that they write.
    /// </summary>
    public async Task LearnRenamesAsync(CancellationToken token)
    {
        await foreach ((string name, string alias) in Names.ListRenamesAsync(token))
            if ((Resolve(alias) ?? Json.Aliases.GetValueOrDefault(alias)) is { } type) Json.Aliases.TryAdd(name, type);
    }

    public Type? Resolve(string name) => Json.Moved.Find(name);

    private Codec Create(Type type)
    {
        JsonContract contract = Json.Settings.ContractResolver.ResolveContract(type);
        if (ConverterOf(type) is { } converter) return new ConvertedCodec(type, this, converter);
        // A converter for a struct does not apply to a nullable one.
        Type inner = Nullable.GetUnderlyingType(type) ?? type;
        Names.Types.AddEnum(inner);
        if (inner.IsEnum) Classes.RecordUse(inner);
        if (type == typeof(byte[])) return new BytesCodec(this);
        if (inner == typeof(JsonElement)) return new JsonElementCodec(this);
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>))
            return (Codec)Activator.CreateInstance(typeof(PairCodec<,>)
                .MakeGenericType(type.GenericTypeArguments), this)!;
        return LeafCodecs.Create(inner, this) ?? CollectionCodecs.Create(contract, this)
            ?? ObjectCodec.Create(contract, this) ?? new OpaqueCodec(contract, this);
    }
}
