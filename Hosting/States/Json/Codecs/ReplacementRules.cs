using System.Text;
using Microsoft.Extensions.Configuration;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>Decides what becomes of an object's unknown members when a grain replaces that object. Thread-safe.
/// </summary>
/// <remarks>No values prove that a new object is a copy of the old one. So a member of a newer build stays or goes only
/// if the code or an operator says so, or if it reads back the same either way. Any other member goes.</remarks>
internal sealed class ReplacementRules(StateCodecs codecs, IConfiguration? configuration)
{
    public const string Key = "WhenReplaced";

    private const string RefusalMark = "Orleans.Raft.Replaced";

    public static string Setting => $"{SettingsSection.Name}:{Key}";

    /// <summary>Whether a write was refused by these rules.</summary>
    public static bool HaveRefused(Exception failure) => failure.Data.Contains(RefusalMark);

    /// <summary>What the object that has taken a stored one's place gets from it.</summary>
    /// <exception cref="ArgumentException">Nothing says what becomes of a member.</exception>
    public StateNode Carry(StateNode stored)
    {
        string[] kept = [.. stored.UnknownNames.Where(name => Keeps(stored, name))];
        // The JSON need not show all members of a binary copy.
        bool hasHidden = stored.Exact?.HasUnknown == true && OwnDeclarationOf(stored.Class!) == NewerMembers.Keep;
        return stored.WithOnly(kept, keepsCopy: kept is not [] || hasHidden);
    }

    /// <summary>For a stored object that has left the state, while new ones of its class have come.</summary>
    /// <exception cref="ArgumentException">One of the new objects may be its copy.</exception>
    public void RequireNothingToKeep(StateNode stored)
    {
        foreach (string name in stored.UnknownNames)
        {
            if (!Keeps(stored, name) || HasInitialValue(stored, name)) continue;
            throw Refuse($"'{NameOf(stored.Class!)}.{name}' of a newer build is to stay with the copy of its object, "
                + "but neither a place nor a first member shows which of the new objects is that copy. Nothing was "
                + "written. Deploy the newer build, or drop such members with the setting "
                + $"{Setting}={NameOf(stored.Class!)}:Drop. If this build has removed the member, give the class "
                + $"[RemovedMembers(\"{name}\")].");
        }
    }

    private static string NameOf(Type type) => MemberIds.DefinitionOf(type).FullName!.Replace('+', '.');

    private static ArgumentException Refuse(string message) => new(message) { Data = { [RefusalMark] = true } };

    private static string? JsonOf(StateNode value)
    {
        if (value.Exact is not null) return null;
        if (value.Token is not null) return Encoding.UTF8.GetString(value.Token);
        bool isEmpty =
            value.Parts.TrueForAll(part => part is { Name: "$type" } or { Name: "$values", Value.Parts: [] });
        return isEmpty ? MemberLog.EmptyCollection : null;
    }

    private bool Keeps(StateNode stored, string name)
    {
        Type type = stored.Class!;
        var owner = (JsonObjectContract)codecs.Classes.ContractOf(type)!;
        MemberLog? log = codecs.Classes.NamesOf(owner).Log;
        if (log is null || !log.IsNewer(name, owner) || log.IsRemoved(name)) return false;

        NewerMembers? declared = SettingOf(type) ?? log.DeclarationsOf(name).ToArray() switch
        {
            [] => MemberLog.DeclarationOf(type),
            [var only] => only,
            _ => null,
        };
        if (declared is not null) return declared == NewerMembers.Keep;
        if (HasInitialValue(stored, name)) return false;

        throw Refuse($"This grain has replaced an object in which a newer build has stored '{NameOf(type)}.{name}'. "
            + "The code does not say whether the new object is a copy of it, so nothing was written. If such objects "
            + "are only copied, as by 'with', give the class [WhenReplaced(NewerMembers.Keep)]. If a new object is "
            + "another one, give it [WhenReplaced(NewerMembers.Drop)]. During a rollback, use the setting "
            + $"{Setting}={NameOf(type)}:Keep or {NameOf(type)}:Drop instead. If this build has removed the member, "
            + $"give the class [RemovedMembers(\"{name}\")].");
    }

    private bool HasInitialValue(StateNode stored, string name)
    {
        string[] initial = [.. codecs.Classes.NamesOf(stored.Class!).Log!.InitialValuesOf(name)];
        if (stored.UnknownDefaults.Any(member => member.Name == name)) return initial is [];
        StateNode? value = stored.Parts.Find(part => part.Name == name).Value;
        return value is not null && initial is [var only] && JsonOf(value) == only;
    }

    private NewerMembers? OwnDeclarationOf(Type type) => SettingOf(type) ?? MemberLog.DeclarationOf(type);

    /// <summary>The setting is read each time, so an operator can give it to a running silo.</summary>
    private NewerMembers? SettingOf(Type type)
    {
        string[] entries = (configuration?.GetSection(Setting).ReadList() ?? "")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (NewerMembers choice in Enum.GetValues<NewerMembers>())
            if (entries.Contains($"{NameOf(type)}:{choice}", StringComparer.OrdinalIgnoreCase)) return choice;
        return null;
    }
}
