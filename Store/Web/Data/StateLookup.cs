using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Finds the states that the parameters of a request name.</summary>
internal static class StateLookup
{
    public static readonly Parameter[] OfKind =
    [
        .. Parameter.Bytes("type", "The grain's type."), new("name", "The state's name, if the type has several."),
        new("provider", "The grain storage's name."), new("service", "The service id."),
    ];

    public static readonly Parameter[] OfState =
    [
        .. OfKind, .. Parameter.Bytes("key", "The grain's key as Orleans stores it: an integer is hexadecimal."),
        new("appKey", "Instead of `key`, as the application writes it: a decimal integer, a GUID or a string. "
            + "A compound key continues with `+` and its text."),
    ];

    public static StateFilter FilterOf(Call call, byte[]? key)
    {
        return new StateFilter(NameOf("service"), NameOf("provider"), IdOf(call.RequireBytes("type")), NameOf("name"),
            key is null ? null : IdOf(key));

        string? NameOf(string name) => call.Text(name) is { } text ? ProviderKeys.PartOrSelf(text) : null;

        static string IdOf(byte[] id) => ProviderKeys.PartOrSelf(Encoding.Latin1.GetString(id));
    }

    public static async Task<byte[]> KeyOfAsync(Call call)
    {
        byte[] type = call.RequireBytes("type");
        if (call.Text("appKey") is not { } written) return call.RequireBytes("key");
        if (call.Bytes("key") is not null) throw Refusal.BadArgument("Give key or appKey, not both.");
        GrainKeyKind kind = await AppKeys.RequireKindAsync(call.States, type, call.Token);
        return AppKeys.ToStored(kind, Encoding.UTF8.GetBytes(written));
    }

    /// <summary>Finds one state. It need not have a row.</summary>
    public static async Task<StateAddress> FindAsync(Call call)
    {
        byte[] key = await KeyOfAsync(call);
        var states = new StateOperations(call, call.Token);
        return await states.FindAsync(FilterOf(call, key), call.RequireBytes("type"), key);
    }
}
