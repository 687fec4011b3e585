namespace Orleans.Raft.Storage;

/// <summary>
/// The kind of content in a directory. Files that operating systems put into any directory, such as <c>lost+found</c>,
/// do not count.
/// </summary>
internal enum DirectoryContent
{
    /// <summary>The directory is empty or does not exist, so a new store can be made here.</summary>
    Nothing,

    /// <summary>A store, which may be damaged.</summary>
    Store,

    /// <summary>Unrelated files, or a store whose identity file is missing.</summary>
    Other,
}
