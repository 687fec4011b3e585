using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Configuration;

/// <summary>Options that grain storage and transactional state storage have in common.</summary>
public abstract class OrleansRaftStateOptions : IStorageProviderSerializerOptions, IStateFormat
{
    /// <summary>The key of the default <see cref="IGrainStorageSerializer"/> among the silo's services.</summary>
    public const string JsonSerializerKey = "Orleans.Raft.Json";

    /// <summary>Turns states into bytes. Default: the silo's <see cref="IGrainStorageSerializer"/>, which writes JSON
    /// unless the application registers another. After a change between that JSON and Orleans' binary serializer, the
    /// states of the other are still read.</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// For a change from or to any other serializer: gets a stored state, and returns the former serializer if that
    /// has written it, or else null. The default JSON is the keyed service <see cref="JsonSerializerKey"/>.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, IGrainStorageSerializer?>? FormerSerializerOf { get; set; }

    /// <summary>The value of <see cref="FormerSerializerOf"/> if the application has set none. It knows two formats, and
    /// takes any other for one of them.</summary>
    internal Func<ReadOnlyMemory<byte>, IGrainStorageSerializer?>? DefaultFormerSerializerOf { get; set; }

    /// <summary>Must pass before a state is read for a grain.</summary>
    internal ITypeCheck? TypeCheck { get; set; }

    /// <summary>Must be stored before a state is.</summary>
    internal BuildRecord? Build { get; set; }

    /// <summary>The largest serialized state: 1 byte to 256 MiB. Default 32 MiB, so that 16 MiB of binary data also
    /// fit as JSON.</summary>
    public int MaxStateBytes { get; set; } = 32 << 20;

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (MaxStateBytes is < 1 or > 256 << 20)
            problems.Add($"MaxStateBytes is {MaxStateBytes}; it must be 1 byte to 256 MiB.");
        AddProblems(problems);
        return problems;
    }

    /// <summary>Reads a state with the serializer that has written it.</summary>
    internal T? Deserialize<T>(ReadOnlyMemory<byte> stored) =>
        (FormerSerializerOf?.Invoke(stored) ?? GrainStorageSerializer).Deserialize<T>(new BinaryData(stored));

    ValueTask<T?> IStateFormat.ReadAsync<T>(ReadOnlyMemory<byte> stored) where T : default =>
        this.DeserializeAsync<T>(stored, default);

    private protected virtual void AddProblems(List<string> problems)
    {
    }
}

/// <summary>Options of one named grain storage.</summary>
public sealed class OrleansRaftGrainStorageOptions : OrleansRaftStateOptions
{
    /// <summary>Whether clearing a state deletes its row. If false, an empty row with a new ETag stays for ever.
    /// Default true.</summary>
    public bool DeleteStateOnClear { get; set; } = true;
}

/// <summary>Options of one named transactional state storage.</summary>
public sealed class OrleansRaftTransactionalStateOptions : OrleansRaftStateOptions;
