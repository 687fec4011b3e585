using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> that change one state.</summary>
internal sealed class StateEdits(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    public const string WithoutCollections = "without-collections";

    private const int MostStateBytes = 64 << 20;

    private readonly KeySpelling _keys = new(context, arguments, token);
    private readonly StateOperations _states = new(context, token);

    public async Task PutAsync()
    {
        ReadOnlyMemory<byte> value = arguments.Option("file") is { } file
            ? await ValueFile.ReadAsync(context, file, token, MostStateBytes)
            : arguments[arguments.Count - 1].Bytes;
        value = JsonText.AsUtf8(value);
        if (!JsonText.IsJson(value.Span))
            throw new ShellException("BadArgument", "the state is not JSON in UTF-8 or UTF-16; nothing was written");
        if (JsonText.IsNull(value.Span))
            throw new ShellException("BadArgument", "a state cannot be null; state del clears it");
        if (!arguments.Has(KeySpelling.Option))
            await new StoredKeyCheck(context, arguments, typeAt: 1, token).RequirePossibleAsync(KeySpelling.Option);
        StateAddress address = await FindAsync(arguments.Count - (arguments.Has("file") ? 0 : 1));
        Print(await _states.WriteAsync(address, value, Allows));
    }

    public async Task DeleteAsync() =>
        Print(await _states.WriteAsync(await FindAsync(arguments.Count), value: null, Allows));

    public async Task RestoreAsync()
    {
        string path = TransferFile.PathOf(
            arguments.Option("from") ?? throw new ShellException("BadOption", "--from must name the backup, or --version a version in the history"));
        using var backups = new NamedBackup(context, arguments, [path], token);
        byte[] key = await _keys.ReadKeyAsync(changes: true);
        StateFilter filter = StateWords.FilterOf(arguments, key, arguments.Count);
        (StateAddress address, ReadOnlyMemory<byte> value) =
            await NamedBackup.ReadAsync(async () => await FindInAsync(await backups.OpenAsync(), filter));
        await RestoreAsync((address with { OldHash = null }).WithId(arguments[1].Bytes.Span, key), value);
    }

    /// <param name="value">Null clears the state.</param>
    public async Task RestoreAsync(StateAddress address, ReadOnlyMemory<byte>? value) =>
        Print(await _states.RestoreAsync(address, value, Allows, arguments.Has(WithoutCollections)));

    private async Task<(StateAddress, ReadOnlyMemory<byte>)> FindInAsync(BackupFile backup, StateFilter filter)
    {
        List<(StateAddress Address, RecordHead Head)> found = [];
        await foreach (BackupRow row in backup.ReadAsync(token))
        {
            if (row.Family == ColumnFamily.Default && row.Key.Span.StartsWith("~orleans/"u8)
                && StateAddress.Parse(row.Key.Span) is { } address && filter.Takes(address)
                && RecordHead.Decode(row.Key, row.Value.ToArray()) is not (null, null) and var head)
                found.Add((address, head));
        }
        if (StateOperations.Only(found.Select(state => state.Address.Kind)) is null)
            throw new ShellException("BadArgument", "the backup has no such state; nothing was written");
        if (found[0].Head.Chunks is not { } chunks) return (found[0].Address, found[0].Head.Value!.Value);

        byte[] value = new byte[chunks.ValueBytes];
        (int next, byte[] key) = (0, chunks.KeyOf(0));
        await foreach (BackupRow row in backup.ReadAsync(token))
        {
            if (!row.Key.Span.SequenceEqual(key) || row.Value.Length != value.AsSpan(chunks.RangeOf(next)).Length)
                continue;
            row.Value.CopyTo(value.AsMemory(chunks.RangeOf(next)));
            if (++next == chunks.Count) return (found[0].Address, value);
            key = chunks.KeyOf(next);
        }
        throw new ShellException("Refused", "the backup lacks a part of this state; nothing was written");
    }

    /// <summary>Finds the state that the first words name. It need not have a row.</summary>
    public async Task<StateAddress> FindAsync(int words, bool changes = true)
    {
        byte[] key = await _keys.ReadKeyAsync(changes);
        return await _states.FindAsync(StateWords.FilterOf(arguments, key, words), arguments[1].Bytes, key);
    }

    private bool Allows(long version, bool _) => (arguments.IfVersion ?? version) == version;

    private void Print(RecordWrite write)
    {
        context.HasMismatch |= !write.Applied;
        if (write.Applied) context.Output.Ok();
        else if (context.Output.Json is { } json) json.Flag("ok", false).Number("version", write.Version.Number);
        else context.Output.Mismatch($"version={write.Version.Number}");
    }
}
