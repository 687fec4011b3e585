using Orleans.Storage;

namespace Orleans.Raft.States;

/// <summary>How a format tells the members of a stored value apart. That decides which changes of a class it survives.
/// </summary>
internal enum StoredFormat
{
    /// <summary>The default JSON goes by names. It follows renames, and keeps the members that a build lacks.</summary>
    Json,

    /// <summary>Orleans' binary format has only ids, and a record's parameter has its position as its id.</summary>
    Binary,

    /// <summary>System.Text.Json has only names.</summary>
    Text,

    /// <summary>Any other serializer may go by names or by ids, so both must stay.</summary>
    Other,
}

/// <summary>The declared type of a state, an event or a journal's value, in the format that stores it.</summary>
/// <param name="IsRewritten">Whether a write replaces a value that it has read. An event is written only once.</param>
internal readonly record struct StoredRoot(Type Type, StoredFormat Format, bool IsRewritten = false)
{
    /// <summary>Whether a write may erase the members that this build lacks.</summary>
    public bool ErasesUnknown => IsRewritten && Format != StoredFormat.Json;

    public static StoredFormat FormatOf(IGrainStorageSerializer serializer) => serializer switch
    {
        StateJson => StoredFormat.Json,
        OrleansGrainStorageSerializer => StoredFormat.Binary,
        SystemTextJsonGrainStorageSerializer => StoredFormat.Text,
        _ => StoredFormat.Other,
    };
}
