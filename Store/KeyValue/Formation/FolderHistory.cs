using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>One "life" of a node's folder (data directory): the period from one opening to the next.</summary>
/// <param name="Id">A random id, so that a folder and its copy get different ids when they are opened.</param>
/// <param name="Written">The folder's <c>INodeStorage.Written</c>. In its own history, it is the value when the
/// life began. On other nodes, it is the latest value that was announced.</param>
internal readonly record struct FolderLife(ulong Id, ulong Written);

/// <summary>The lives of a node's folder, as the folder itself remembers them.</summary>
/// <param name="Lives">Oldest first; the last one is the present one.</param>
/// <param name="Written">How much has been written to the folder so far.</param>
internal readonly record struct FolderHistory(IReadOnlyList<FolderLife> Lives, ulong Written)
{
    /// <summary>The maximum number of lives to keep. The oldest are dropped first.</summary>
    public const int MostLives = 200;

    public ulong Present => Lives[^1].Id;

    /// <summary>
    /// Whether this folder contains all the writes that a peer has recorded for it. An older copy either lacks the life
    /// that the peer knows, or had fewer writes when that life ended.
    /// </summary>
    public bool Remembers(FolderLife known)
    {
        // For the current life, the amounts are not compared, because a delayed announcement may show too little. This
        // is safe because a copy of the folder starts a different life when it is opened.
        if (known.Id == Present) return true;
        for (int i = 0; i + 1 < Lives.Count; i++)
            if (Lives[i].Id == known.Id) return known.Written <= Lives[i + 1].Written;
        // The known life is not in the list. That is legitimate if it was dropped because of its age, or if version
        // 0.1.0 has used the folder since. In both cases it ended before the first listed life began. An older copy
        // fails this test: each opening writes a batch, so a life that began after the copy was made has a higher
        // Written value than the copy's first life.
        return known.Written <= Lives[0].Written;
    }
}

/// <summary>The history that a node persists about its own folder and its peers' folders.</summary>
/// <param name="Own">The lives of the node's own folder, oldest first.</param>
/// <param name="Refusal">Why this folder must no longer be used; empty if it is usable.</param>
/// <param name="Others">The latest life of each other member's folder.</param>
internal sealed record FolderMemory(
    IReadOnlyList<FolderLife> Own, string Refusal, IReadOnlyDictionary<StoreId, FolderLife> Others)
{
    public static readonly FolderMemory None = new([], "", new Dictionary<StoreId, FolderLife>());

    /// <summary>An entry with this reserved store id marks an unfilled node.</summary>
    private static readonly StoreId UnfilledMark = new(Guid.AllBitsSet);

    /// <summary>Whether the decoded record had <see cref="FormationRecord.IsUnfilled"/>.</summary>
    public bool HasUnfilledMark { get; private init; }

    /// <summary>
    /// Encodes the formation record and its unfilled mark together with these lives; see <see cref="FormationRecord.Decode"/>.
    /// </summary>
    public byte[] Encode(FormationRecord record)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        WriteLives(writer, Own);
        writer.Write(Refusal);
        var others = Others.ToDictionary();
        if (record.IsUnfilled) others[UnfilledMark] = default;
        writer.Write(others.Count);
        foreach ((StoreId store, FolderLife life) in others.OrderBy(other => other.Key.Value))
        {
            writer.Write(store.Value.ToByteArray());
            Write(writer, life);
        }
        writer.Flush();
        // A program may ignore the lives, but must not start on a folder that is known to be an older copy.
        return FormationNote.Attach(bytes.ToArray(), isBinding: Refusal.Length > 0, record.Encode());
    }

    /// <summary>
    /// Reads the output of <see cref="Encode"/>. A plain formation record, with nothing attached, yields an empty
    /// history.
    /// </summary>
    /// <exception cref="FormationException">The bytes are not a formation record this program understands.</exception>
    public static (byte[] Record, FolderMemory Memory) Decode(byte[] bytes)
    {
        if (FormationNote.Detach(bytes) is not ({ } note, var record)) return (bytes, None);
        return FormationCodec.Guard("formation record", () =>
        {
            using BinaryReader reader = FormationCodec.Open(note);
            List<FolderLife> own = ReadLives(reader);
            string refusal = FormationCodec.ReadText(reader);
            var others = new Dictionary<StoreId, FolderLife>();
            for (int count = FormationCodec.ReadCount(reader); count > 0; count--)
                others.Add(new StoreId(FormationCodec.ReadGuid(reader)), Read(reader));
            FormationCodec.RequireEnd(reader);
            bool hasMark = others.Remove(UnfilledMark);
            return (record, new FolderMemory(own, refusal, others) { HasUnfilledMark = hasMark });
        });
    }

    public static void WriteLives(BinaryWriter writer, IReadOnlyList<FolderLife> lives)
    {
        writer.Write(lives.Count);
        foreach (FolderLife life in lives) Write(writer, life);
    }

    public static List<FolderLife> ReadLives(BinaryReader reader)
    {
        var lives = new List<FolderLife>();
        for (int count = FormationCodec.ReadCount(reader); count > 0; count--) lives.Add(Read(reader));
        return lives;
    }

    private static void Write(BinaryWriter writer, FolderLife life)
    {
        writer.Write(life.Id);
        writer.Write(life.Written);
    }

    private static FolderLife Read(BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadUInt64());
}
