using Orleans.Raft.Grains.Interfaces;

namespace Wallet;

/// <summary>The wallet's HTTP API. It has no logins, so it must not be reachable by strangers.</summary>
public sealed class Endpoints
{
    private const int MaxKeyLength = 255, LedgerPage = 10;

    private static readonly TimeSpan s_keyLifetime = TimeSpan.FromDays(7);

    private Endpoints()
    {
    }

    public static void Map(WebApplication app)
    {
        IGrainFactory grains = app.Services.GetRequiredService<IGrainFactory>();
        app.MapGet("/accounts/{id}", (string id) => Account(id).Read());
        app.MapGet("/accounts/{id}/ledger", (string id, string? cursor) => ReadLedgerAsync(Account(id), cursor));
        app.MapGet("/owners/{owner}/accounts", (string owner, IGrainStates states) => states
            .Index<AccountState>(AccountState.ByOwner).FindAllAsync(owner).Select(found => found.Id.Key.ToString()));
        app.MapPost("/accounts/{id}", (string id, string owner, HttpContext http) =>
            OnceAsync(http, () => Account(id).Open(owner)));
        app.MapPost("/accounts/{id}/deposits", (string id, decimal amount, HttpContext http) =>
            OnceAsync(http, () => Account(id).Deposit(amount)));
        app.MapPost("/accounts/{id}/transfers", (string id, string to, decimal amount, HttpContext http) =>
            OnceAsync(http, () => Account(id).Transfer(to, amount)));
        app.MapPost("/accounts/{id}/holds/{hold}", (string id, string hold, decimal amount, HttpContext http) =>
            OnceAsync(http, () => Account(id).Hold(hold, amount)));
        app.MapPost("/accounts/{id}/holds/{hold}/capture", (string id, string hold, string to, HttpContext http) =>
            OnceAsync(http, () => Account(id).Capture(hold, to)));

        IAccount Account(string id) => grains.GetGrain<IAccount>(id);
    }

    private static async Task<IResult> ReadLedgerAsync(IAccount account, string? cursor)
    {
        try
        {
            return Results.Ok(await account.ReadLedger(LedgerPage, cursor));
        }
        catch (ArgumentException)
        {
            return Results.Text("The cursor must be the 'next' of a page.", statusCode: 400);
        }
    }

    /// <summary>Makes a call under the request's key, so that a client can repeat the request for a week.</summary>
    private static async Task<IResult> OnceAsync(HttpContext http, Func<Task> call)
    {
        if (http.Request.Headers["Idempotency-Key"] is not [{ Length: > 0 and <= MaxKeyLength } key])
            return Results.Text("The request needs one Idempotency-Key.", statusCode: 400);
        var name = new NamedCall(key) { Lifetime = s_keyLifetime };
        try
        {
            Task answer = AtomicCall.Named(name, call);
            await answer;
            return answer is Task<decimal> balance ? Results.Ok(await balance) : Results.NoContent();
        }
        catch (InvalidOperationException refusal)
        {
            return Results.Text(refusal.Message, statusCode: 422);
        }
        catch (CallNameReusedException)
        {
            return Results.Text("This key belongs to another request.", statusCode: 409);
        }
        catch (TimeoutException)
        {
            return Results.Text("The outcome is unknown. Repeat the request with the same key.", statusCode: 504);
        }
        finally
        {
            if (name.IsReplay) http.Response.Headers["Idempotent-Replayed"] = "true";
        }
    }
}
