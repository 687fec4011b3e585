using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Decides which member gets each stored name of one state, for the codecs, Json.NET and edits alike.</summary>
/// <remarks>If it needs a class's rows from the store, it sets <see cref="Needed"/> and throws. The read then begins
/// again, so no constructor or callback sees half an object.</remarks>
/// <param name="mayLoad">False to use only the rows that this silo has.</param>
internal sealed class NameMatcher(StateCodecs codecs, bool mayLoad = true)
{
    /// <summary>The classes whose rows were read after the state, and so have all its names.</summary>
    private FormerNames[] _loaded = [];

    public FormerNames? Needed { get; private set; }

    /// <summary>Whether the state has a member that this build lacks, and that its next write must keep.</summary>
    public bool MetUnknown { get; private set; }

    public async Task LoadAsync(CancellationToken token)
    {
        await Needed!.LoadAsync(token);
        (_loaded, Needed) = ([.. _loaded, Needed], null);
    }

    /// <summary>Finds what a stored object has for each member, and logs the values that are dropped.</summary>
    /// <param name="unknown">Gets the stored members that a write must keep.</param>
    public Dictionary<JsonProperty, StoredMember> Match(
        StoredValue stored, JsonObjectContract owner, List<StoredMember>? unknown = null)
    {
        FormerNames names = codecs.Classes.NamesOf(owner);
        Dictionary<JsonProperty, StoredMember> matches = [];
        // If an object has two names for one member, the member's own name had another id then, or one is a getter.
        // Those are public, never listed, and written last.
        StoredMember[] all = [.. StoredMember.AllOf(stored, owner)
            .OrderBy(one => (!HasChangedId(one.Name), one.Name is not ['#', ..], !one.IsListed))];
        foreach (StoredMember one in all)
        {
            JsonProperty? named = owner.Properties.GetClosestMatchProperty(one.Name);
            JsonProperty? member = named ?? Renamed(one);
            if ((member is { Ignored: false } && matches.TryAdd(member, one)) || owner.ExtensionDataSetter is not null
                || (named ?? owner.CreatorParameters.GetClosestMatchProperty(one.Name)) is not null) continue;
            // A parameter that was inserted into a record has the former id of the one behind it.
            if (member is null || HasChangedId(member.PropertyName!))
            {
                if (NoteUnknown(owner.CreatedType, names, one.Name)) unknown?.Add(one);
            }
            else if (one.Value is not null) codecs.Log.Drops(owner.CreatedType, one.Name);
        }
        if (names.Present.All(name => matches.Keys.Any(member => member.PropertyName == name))) return matches;
        // A member that is renamed, or becomes a private field, often leaves a property with its name behind.
        foreach (StoredMember one in all.ExceptBy(names.Present, one => one.Name))
            if (Renamed(one) is { } member) matches.TryAdd(member, one);
        return matches;

        bool HasChangedId(string name) => names.CountIds(name) > 1 && names.Present.Contains(name);

        JsonProperty? Renamed(StoredMember one) =>
            PresentNameOf(names, one.Name) is { } present ? owner.Properties.GetClosestMatchProperty(present) : null;
    }

    /// <summary>Gets a stored name that no member of the class takes.</summary>
    /// <returns>Whether a write must keep its value.</returns>
    public bool NoteUnknown(Type owner, FormerNames names, string name)
    {
        bool isKept = name != "" && MemberIds.IsOwn(owner) && !names.IsDerived(name)
            && !UnstoredMembers.IsRemoved(owner, name);
        MetUnknown |= isKept;
        return isKept;
    }

    /// <summary>Whether <c>[RemovedMembers]</c> names each of these members of a binary copy.</summary>
    public bool AreRemoved(IEnumerable<MissingId> missing) => missing.GroupBy(one => one.Owner).All(ids =>
    {
        string[] removed = [.. UnstoredMembers.RemovedFrom(ids.Key)];
        if (removed is []) return false;
        FormerNames names = codecs.Classes.NamesOf(ids.Key);
        string?[] stored = [.. ids.Select(one => LastNameOf(names, one))];
        // 0.7.0 has stored names only for the members that JSON has. The other ids can only be counted.
        return stored.All(name => name is null || UnstoredMembers.IsRemoved(ids.Key, name))
            && stored.Count(name => name is null)
            <= removed.Count(name => !names.Members.Any(one => UnstoredMembers.IsSameName(one.Name, name)));
    });

    /// <summary>A member of an enum may be renamed, because Orleans stores its number.</summary>
    public string PresentKeyOf(Type key, string name) => !key.IsEnum || Enum.TryParse(key, name, ignoreCase: true, out _)
        ? name
        : string.Join(", ", name.Split(", ").Select(flag => PresentNameOf(codecs.Classes.NamesOfKeys(key)!, flag) ?? flag));

    /// <summary>Whether a nullable member that 0.3.0 or 0.4.0 has listed as a default was zero, and not null.</summary>
    public bool WasZero(FormerNames names, JsonProperty member)
    {
        if (Nullable.GetUnderlyingType(member.PropertyType!) is null || !MemberIds.IsOwn(member.DeclaringType!)) return false;
        if (!names.IsLoaded) Need(names);
        bool isZero = names.WasZero(member.PropertyName!);
        codecs.Log.GuessesDefault(member.DeclaringType!, member.UnderlyingName!, isZero);
        return isZero;
    }

    /// <summary>Whether a member that a stored object lacks gets the default of its parameter.</summary>
    /// <remarks>Orleans' own JSON and that of 0.2.0 leave zero and null out without listing them. So a missing member
    /// was zero or null, unless the object has that list, or some build has lacked the member.</remarks>
    public bool TakesParameterDefault(FormerNames names, StateMember member, bool hasDefaultsList)
    {
        if (member.ParameterDefault is null || !MemberIds.IsOwn(member.Property.DeclaringType!)) return false;
        if (hasDefaultsList) return true;
        if (names.Log is null) Need(names);
        return names.Log?.WasAdded(member.Property.PropertyName!) == true;
    }

    /// <summary>Tells a facade whether a build has stored its name with an id.</summary>
    public void LookUpId(FormerNames names, StateMember facade)
    {
        if (!facade.Property.Readable) return;
        if (!names.IsLoaded) Need(names);
        if (names.CountIds(facade.Property.PropertyName!) > 0) facade.HadId = true;
    }

    /// <summary>The name of the member that has a stored name's id; null if none has.</summary>
    public string? PresentNameOf(FormerNames names, string name)
    {
        if (!names.TryFind(name, _loaded.Contains(names), out string? present)) Need(names);
        if (present is not null && names.IsGuessed(name)) codecs.Log.GuessesRename(names.Rows[^1].Class, name, present);
        return present;
    }

    private string? LastNameOf(FormerNames names, MissingId missing)
    {
        string row = ClassRow.NameOf(missing.Level) + (missing.IsParameter ? ClassRow.Parameters : "");
        // As for a name, the rows are loaded once after the first state that has the id.
        PresentNameOf(names, $"${row}:{missing.Id}");
        return names.Members.LastOrDefault(one => one.Class == row && one.Id == missing.Id).Name;
    }

    private void Need(FormerNames names)
    {
        if (!mayLoad) return;
        Needed = names;
        throw new InvalidOperationException("The read begins again once the names of a class are loaded.");
    }
}

/// <summary>What a stored object has under one name. A value counts before an exact default, and that before the list.
/// </summary>
/// <param name="Exact">The member with <see cref="MemberCodec.ExactPrefix"/>.</param>
/// <param name="IsListed">Whether <c>$defaults</c> has the name.</param>
/// <param name="IsZero">Null if the list does not tell zero from null.</param>
internal sealed record StoredMember(
    string Name, StoredValue? Value = null, StoredValue? Exact = null, bool IsListed = false, bool? IsZero = null)
{
    /// <summary>Like Json.NET, this ignores the case of a name that has no exact match.</summary>
    public static IEnumerable<StoredMember> AllOf(StoredValue stored, JsonObjectContract owner)
    {
        OrderedDictionary<string, StoredMember> all = [];
        foreach (StoredValue part in stored.Parts)
        {
            if (part.Name!.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal))
                Change(part.Name[MemberCodec.ExactPrefix.Length..], one => one with { Exact = part });
            else if (part.Name != "$defaults") Change(part.Name, one => one with { Value = part });
        }
        string[] listed = stored["$defaults"]?.Text?.Split(',') ?? [];
        int nulls = Array.IndexOf(listed, DefaultsMember.Nulls);
        foreach ((int position, string name) in listed.Index())
            Change(name, one => one with { IsListed = true, IsZero = nulls < 0 ? null : position < nulls });
        return all.Values.Where(one => !one.Name.StartsWith('$') || owner.Properties.Contains(one.Name));

        void Change(string name, Func<StoredMember, StoredMember> change)
        {
            name = owner.Properties.GetClosestMatchProperty(name)?.PropertyName ?? name;
            all[name] = change(all.GetValueOrDefault(name) ?? new(name));
        }
    }
}
