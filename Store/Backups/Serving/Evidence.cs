namespace Orleans.Raft.Backups;

/// <summary>
/// A sign that the real data is not in the store that a silo is about to serve. This is the list of all such signs, and
/// <see cref="ServingRules.WhyRefused"/> judges them.
/// </summary>
/// <param name="Finding">What was found, as a sentence without its full stop.</param>
/// <param name="Remedy">How to get the real data, likewise.</param>
/// <param name="Waiver">The word in the setting <c>BeginEmpty</c> that lets the silo serve anyway.</param>
internal sealed record Evidence(string Finding, string Remedy, string Waiver)
{
    // Each finding has its own waiver, so a forgotten one hides no other.
    public const string RelativeDirectoryWaiver = "relative-directory";
    public const string NoVolumeWaiver = "no-volume";
    public const string EmptySourceWaiver = "empty-source";
    public const string UnreadableDestinationWaiver = "unreadable-destination";

    private const string GrainWaiver = "grain:";

    /// <summary>Whether a grain class or one of its states may have been renamed.</summary>
    public bool IsOfGrain => Waiver.StartsWith(GrainWaiver, StringComparison.Ordinal);

    /// <param name="other">The default directory, from which a silo has served.</param>
    public static Evidence OtherDirectory(string path, string other) => new(
        $"The store in {path} is new, but {other} holds a store that a silo has served",
        $"If that is this silo's data, move the contents of {other} to the new data directory, which must be empty",
        "other-directory");

    /// <param name="setting">The setting that names the directory.</param>
    public static Evidence RelativeDirectory(string path, string setting) => new(
        $"The store in {path} is new, and that folder depends on the working directory",
        $"Set {setting} to the absolute path of the folder that has this silo's data, or that will keep it",
        RelativeDirectoryWaiver);

    public static Evidence NoVolume(string path) => new(
        $"The store in {path} is new, and is on no mounted volume, so it would be lost with this container",
        "Mount a volume there", NoVolumeWaiver);

    public static Evidence EmptySource(string place) => new(
        $"The store is new, and '{place}' holds no backup to restore",
        "Mount the backups' volume, or correct OrleansRaft:RestoreFrom", EmptySourceWaiver);

    public static Evidence UnreadableDestination(string place, string reason) => new(
        $"The store is new, and '{place}', which may hold its backups, cannot be read ({reason.TrimEnd('.')})",
        "Repair that, or correct OrleansRaft:Backup:To", UnreadableDestinationWaiver);

    public static Evidence MissingDestination(string place) => new(
        $"The store is new, and the folder '{place}', which may hold its backups, does not exist",
        "Mount the backups' volume, or correct OrleansRaft:Backup:To. For a cluster's first start, create the folder",
        UnreadableDestinationWaiver);

    public static Evidence RelativeDestination(string place) => new(
        $"The store is new, and the folder of its backups, '{place}', depends on the working directory",
        "Set OrleansRaft:Backup:To to the absolute path of a folder that all silos share", "relative-destination");

    public static Evidence DestinationWithoutVolume(string place) => new(
        $"The store is new, and '{place}' is on no mounted volume, so its backups would be lost with this container",
        "Mount a volume there, or correct OrleansRaft:Backup:To", "destination-without-volume");

    public static Evidence Backups(string place, Guid[] stores) => new(
        $"The store is new, but '{place}' holds the backups of an earlier one",
        "To get that data back, set OrleansRaft:RestoreFrom to that destination on all silos. If it is another "
        + "cluster's, give this one another Backup:To", WaiverOf("backups", stores));

    public static Evidence LaterBackups(string backup, string place, Guid[] stores) => new(
        $"'{backup}' was restored before, and '{place}' holds the backups that were taken after that",
        "To restore the latest data, remove OrleansRaft:RestoreAt, and set RestoreFrom to that destination",
        WaiverOf("later-backups", stores));

    public static Evidence UnreadableRestore(string reason) => new(
        $"The store may be half restored, because its restore record cannot be read ({reason.TrimEnd('.')})",
        "Start the version that wrote it, or restore into empty data directories", "unreadable-restore");

    public static Evidence UnfinishedRestore() => new(
        "The store holds only a part of a backup, because 'kv restore' has not finished",
        "Let that command finish, or run it again. If no silo runs, begin with empty data directories, and set "
        + "OrleansRaft:RestoreFrom", "unfinished-restore");

    public static Evidence OtherService(string own, IEnumerable<string> others) => new(
        $"The store has no grain state, reminder or stream of this silo's service id '{own}', but it has some of "
        + $"'{string.Join("', '", others)}'",
        "If that data is this application's, set Orleans:ServiceId to its id", $"service:{own}");

    /// <param name="own">The provider's name in <c>BeginEmpty</c>.</param>
    public static Evidence OtherProvider(string own, string other, string data) => new(
        $"This silo looks for {data} in the provider '{own}', which has none, but the store has some under '{other}'",
        "If you have renamed the provider, give it its earlier name again", own);

    /// <param name="own">The grain type and the name of a state that no earlier build had.</param>
    /// <param name="other">Those of the stored states.</param>
    public static Evidence OtherName((string Type, string Name) own, (string Type, string Name) other) => new(
        $"This build adds the state '{own.Name}' of the grain type '{own.Type}', and lacks the stored states "
        + $"'{other.Name}' of '{other.Type}', which have the same class",
        $"If that is a rename, the grains would begin empty. {RemedyOfRename(own, other)}", GrainWaiver + own.Type);

    /// <summary>While two builds run, Orleans sees two classes for the interface, even if they have one grain type.
    /// <c>GetGrain</c> then throws, unless the interface names its default.</summary>
    private static string RemedyOfRename((string Type, string Name) own, (string Type, string Name) other)
    {
        string ofState = $"Name the state '{other.Name}' again";
        if (own.Type == other.Type) return ofState;
        return (own.Name == other.Name ? "" : $"{ofState}. ")
            + "Give the grain class its earlier name again. To keep its new name, give the class "
            + $"[GrainType(\"{other.Type}\")] and its interface [DefaultGrainType(\"{other.Type}\")], because GetGrain "
            + "otherwise fails while silos of both builds run";
    }

    /// <summary>The word changes with each further store, so a forgotten setting does not hide the next loss.</summary>
    private static string WaiverOf(string finding, Guid[] stores) =>
        $"{finding}-{stores.Aggregate(0, (all, store) => all ^ BitConverter.ToInt32(store.ToByteArray())):x8}";
}

/// <summary>A silo is refused because of <see cref="Evidence"/>.</summary>
internal sealed class OtherDataException(string message) : IOException(message);
