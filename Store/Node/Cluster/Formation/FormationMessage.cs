using System.Buffers.Binary;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A message about forming the cluster or admitting a node. It can be sent before the cluster exists.
/// </summary>
internal abstract record FormationMessage(NodeName From, StoreId Store)
{
    private const uint Magic = 0x4d464b52; // "RKFM"
    private const byte Version = 1;
    private const int HeaderBytes = 8;

    public static bool IsFormationFrame(ReadOnlySpan<byte> frame) =>
        frame.Length >= HeaderBytes && BinaryPrimitives.ReadUInt32LittleEndian(frame) == Magic;

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.UTF8);
        writer.Write(Magic);
        writer.Write(0u);
        writer.Write(Version);
        writer.Write((byte)(this switch
        {
            FormationHello => 1,
            FormationDecided => 2,
            FormationRefused => 3,
            FolderTold => 4,
            FolderAnswer => 5,
            FolderExpelled => 6,
            FormationDelayed => 7,
            _ => 0,
        }));
        writer.Write(From.Value);
        writer.Write(Store.Value.ToByteArray());
        switch (this)
        {
            case FormationHello hello: FormationCodec.WriteBlock(writer, hello.Plan); break;
            case FormationDecided decided: FormationCodec.WriteBlock(writer, decided.Record); break;
            case FormationRefused refused: writer.Write(refused.Reason); break;
            case FolderTold told:
                FolderMemory.WriteLives(writer, told.Folder.Lives);
                writer.Write(told.Folder.Written);
                break;
            case FolderAnswer answer:
                writer.Write(answer.Life);
                writer.Write(answer.Written);
                writer.Write(answer.IsOlder);
                break;
            case FolderExpelled expelled: writer.Write(expelled.Expelled.Value.ToByteArray()); break;
            case FormationDelayed delayed:
                writer.Write(delayed.About.Value.ToByteArray());
                writer.Write(delayed.Reason);
                writer.Write(delayed.IsFinal);
                break;
            default: throw new InvalidOperationException($"{GetType().Name} has no encoding.");
        }
        writer.Flush();
        byte[] frame = bytes.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(4), Crc32C.Compute(frame.AsSpan(HeaderBytes)));
        return frame;
    }

    /// <exception cref="FormationException">The frame is damaged or of another version.</exception>
    public static FormationMessage Decode(ReadOnlySpan<byte> frame)
    {
        byte[] body = frame[HeaderBytes..].ToArray();
        if (BinaryPrimitives.ReadUInt32LittleEndian(frame[4..]) != Crc32C.Compute(body))
            throw new FormationException("A formation frame has a bad checksum.");
        return FormationCodec.Guard("formation frame", () => DecodeBody(body));
    }

    private static FormationMessage DecodeBody(byte[] body)
    {
        using BinaryReader reader = FormationCodec.Open(body);
        byte version = reader.ReadByte();
        if (version != Version)
            throw new InvalidDataException($"it has version {version}, but this program understands version {Version}");
        byte kind = reader.ReadByte();
        var from = new NodeName(FormationCodec.ReadText(reader));
        var store = new StoreId(FormationCodec.ReadGuid(reader));
        FormationMessage message = kind switch
        {
            1 => new FormationHello(from, store, FormationCodec.ReadBlock(reader)),
            2 => new FormationDecided(from, store, FormationCodec.ReadBlock(reader)),
            3 => new FormationRefused(from, store, FormationCodec.ReadText(reader)),
            4 => new FolderTold(from, store, new FolderHistory(FolderMemory.ReadLives(reader), reader.ReadUInt64())),
            5 => new FolderAnswer(from, store, reader.ReadUInt64(), reader.ReadUInt64(),
                FormationCodec.ReadFlag(reader)),
            6 => new FolderExpelled(from, store, new StoreId(FormationCodec.ReadGuid(reader))),
            7 => new FormationDelayed(from, store, new StoreId(FormationCodec.ReadGuid(reader)),
                FormationCodec.ReadText(reader), FormationCodec.ReadFlag(reader)),
            _ => throw new InvalidDataException($"it is a message of unknown kind {kind}"),
        };
        FormationCodec.RequireEnd(reader);
        return message;
    }
}

/// <summary>"I am configured for this plan and have no record yet."</summary>
internal sealed record FormationHello(NodeName From, StoreId Store, byte[] Plan) : FormationMessage(From, Store);

/// <summary>"The cluster is formed; this is its record."</summary>
internal sealed record FormationDecided(NodeName From, StoreId Store, byte[] Record) : FormationMessage(From, Store);

/// <summary>"You cannot join this cluster, for this reason."</summary>
internal sealed record FormationRefused(NodeName From, StoreId Store, string Reason) : FormationMessage(From, Store);

/// <summary>"Your directory is not admitted yet, for this reason."</summary>
/// <param name="IsFinal">Another directory has taken its place, so it never will be.</param>
internal sealed record FormationDelayed(NodeName From, StoreId Store, StoreId About, string Reason, bool IsFinal)
    : FormationMessage(From, Store);

/// <summary>"This is the history of my data directory: each opening, and how much was written."</summary>
internal sealed record FolderTold(NodeName From, StoreId Store, FolderHistory Folder) : FormationMessage(From, Store);

/// <summary>"I have durably recorded this life of your folder", or "your folder is an older copy".</summary>
/// <param name="Written">How much had been written to the folder, as far as the sender knows.</param>
/// <param name="IsOlder">The folder is an older copy: more was written to it than it holds.</param>
internal sealed record FolderAnswer(NodeName From, StoreId Store, ulong Life, ulong Written, bool IsOlder)
    : FormationMessage(From, Store);

/// <summary>"The cluster was recovered without this store."</summary>
internal sealed record FolderExpelled(NodeName From, StoreId Store, StoreId Expelled) : FormationMessage(From, Store);
