using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Lists every key below <c>~orleans/</c>, and says what backups, exports and restores do with it. A
/// rehearsal reports the keys that it lacks.</summary>
/// <remarks>A key that the table lacks counts as data, because a newer version may have written it.</remarks>
internal static class ReservedKeyTable
{
    /// <summary>A name that ends with a slash stands for all keys that begin with it.</summary>
    private static readonly (string Name, Owner Owner)[] s_table =
    [
        ("grains/", Owner.Application),
        ("classes/", Owner.Application),
        ("types/", Owner.Application),
        ("builds/", Owner.Application),
        ("declared/", Owner.Application),
        ("state/", Owner.Application),
        ("layouts/", Owner.Application),
        ("indexes/", Owner.Application), // With the aliases of classes.
        ("deadlines/", Owner.Application),
        ("moves/", Owner.Application),
        ("waived/", Owner.Application),
        ("transactional/", Owner.Application),
        ("reminders/", Owner.Application),
        ("reminder-notices/", Owner.Application),
        ("receipts/", Owner.Application),
        ("calls/", Owner.Application),
        ("collections/", Owner.Application),
        ("cache/", Owner.Application),
        ("data-protection/", Owner.Application),
        ("streams/", Owner.Application),
        ("stream-providers/", Owner.Application),
        ("checkpoints/", Owner.Application),
        ("journals/", Owner.Application),
        ("events/", Owner.Application),
        ("chunks/", Owner.Application),
        ("uploads/", Owner.Application),
        ("directory/", Owner.Process),
        ("locks/", Owner.Process),
        ("leaders/", Owner.Process),
        ("leases/", Owner.Process),
        ("restore", Owner.Process),
        ("backup/", Owner.Store),
        ("elsewhere/", Owner.Store),
    ];

    private static readonly (byte[] Name, Owner Owner)[] s_others =
        [.. s_table.Where(row => row.Owner != Owner.Application)
            .Select(row => (Encoding.ASCII.GetBytes(row.Name), row.Owner))];

    private enum Owner
    {
        /// <summary>Backed up, restored and exported.</summary>
        Application,

        /// <summary>Only backed up: the row means something only while its process runs.</summary>
        Process,

        /// <summary>Not even backed up: the row describes this one store.</summary>
        Store,
    }

    /// <summary>The start of the rows of Data Protection.</summary>
    public static ReadOnlySpan<byte> LoginKeys => "~orleans/data-protection/"u8;

    private static ReadOnlySpan<byte> Root => "~orleans/"u8;

    public static bool IsReserved(ReadOnlySpan<byte> key) => key.StartsWith(Root);

    /// <summary>Whether backups have a row.</summary>
    public static bool IsBackedUp(ColumnFamily family, ReadOnlySpan<byte> key) =>
        family != ColumnFamily.Default || OwnerOf(key) != Owner.Store;

    /// <summary>Whether a row has a key of Data Protection that neither a secret nor the application has encrypted.
    /// Any cluster that restored it could sign in to this one.</summary>
    /// <remarks>Data Protection marks key material with this attribute, which every encryption hides.</remarks>
    public static bool IsPlainLoginKey(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key.StartsWith(LoginKeys) && value.IndexOf("requiresEncryption="u8) >= 0;

    /// <summary>Whether a restore, an export or an import copies a row of the default column family.</summary>
    public static bool IsRestored(ReadOnlySpan<byte> key) => OwnerOf(key) == Owner.Application;

    /// <summary>Whether this version writes keys that begin as a reserved key does.</summary>
    public static bool IsListed(string key)
    {
        ReadOnlySpan<char> rest = key.AsSpan(Root.Length);
        foreach ((string name, _) in s_table)
            if (name[^1] == '/' ? rest.StartsWith(name) : rest.SequenceEqual(name)) return true;
        return false;
    }

    /// <summary>Whether a key below <c>grains/</c> is one of those that lie beside the states, and hold none.</summary>
    public static bool IsBesideStates(string key) => key.Split('/') is [_, "grains", _, _, _, _, .. var rest] && rest
        is [_] // A bucket's guard, or the states' class.
        or [_, _, "id" or "ties"] // A state's whole id, or the list of its index entries and its deadline.
        or [_, _, "history", _];

    private static Owner OwnerOf(ReadOnlySpan<byte> key)
    {
        if (!IsReserved(key)) return Owner.Application;
        ReadOnlySpan<byte> rest = key[Root.Length..];
        foreach ((byte[] name, Owner owner) in s_others)
            if (name[^1] == '/' ? rest.StartsWith(name) : rest.SequenceEqual(name)) return owner;
        return Owner.Application;
    }
}
