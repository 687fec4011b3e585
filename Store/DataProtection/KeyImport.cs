using System.Xml;
using System.Xml.Linq;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>Copies the keys and revocations of a folder into a ring. Any number of hosts may do so at once.</summary>
/// <remarks>
/// A row marks each element that was imported. Otherwise the next start would bring back a key that has since been
/// revoked and deleted, without its revocation.
/// </remarks>
internal sealed class KeyImport(DirectoryInfo folder, KeyRingRows rows)
{
    /// <summary>This row exists once an import has completed. The marks of the elements lie below it.</summary>
    private string Done => $"{rows.Prefix}imported";

    /// <exception cref="IOException">The folder has no keys, and none were imported before.</exception>
    /// <exception cref="InvalidDataException">A file is damaged. Nothing was imported.</exception>
    public async Task RunAsync(CancellationToken token)
    {
        bool wasDone = await rows.Store.GetTextAsync(Done, cancellationToken: token) is not null;
        XElement[] elements = Directory.Exists(folder.FullName) ? [.. folder.GetFiles("*.xml").Select(Load)] : [];
        if (!wasDone && !elements.Any(element => RingElement.IdOf(element) is not null))
            throw new IOException($"The folder {folder.FullName} has no keys of Data Protection to import. Correct "
                + "the path, or call PersistKeysToOrleansRaft without a folder to begin with new keys.");
        KeyRing ring = await rows.ReadAsync(known: null, token);
        // Data Protection refuses a ring that has two keys with one id.
        HashSet<Guid> ids = [.. ring.Elements.Select(row => row.KeyId).OfType<Guid>()];
        // The revocations go first, so that no host ever sees a key without its revocation.
        foreach (XElement element in elements.OrderBy(element => element.Name == "key"))
        {
            string mark = $"{Done}/{KeyRingRows.HashOf(element)}";
            if (await rows.Store.GetTextAsync(mark, cancellationToken: token) is not null) continue;
            if (RingElement.IdOf(element) is not { } id || ids.Add(id))
            {
                StoreTransaction add = await rows.PlanAddAsync(element, token);
                if ((await add.RequireAbsent(mark).Put(mark, "").CommitAsync(token)).Committed) continue;
            }
            await rows.Store.Transaction().Put(mark, "").CommitAsync(token);
        }
        if (!wasDone) await rows.Store.Transaction().Put(Done, "").CommitAsync(token);
    }

    private static XElement Load(FileInfo file)
    {
        try
        {
            using FileStream stream = file.OpenRead();
            using var xml = XmlReader.Create(stream, new XmlReaderSettings { IgnoreWhitespace = true });
            return XElement.Load(xml);
        }
        catch (XmlException failure)
        {
            // The parser's message can quote key material.
            throw new InvalidDataException($"The file {file.FullName} is not valid XML in line {failure.LineNumber}, "
                + "so no keys of Data Protection were imported. Repair the file, because it may revoke a key.");
        }
    }
}
