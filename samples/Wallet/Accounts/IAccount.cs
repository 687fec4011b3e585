using Orleans.Raft.Grains.Interfaces;

namespace Wallet;

/// <summary>An account refuses a call with <see cref="InvalidOperationException"/>, and is then unchanged.</summary>
public interface IAccount : IGrainWithStringKey
{
    [Atomic]
    Task Open(string owner);

    /// <returns>The new balance.</returns>
    [Atomic]
    Task<decimal> Deposit(decimal amount);

    /// <summary>The money arrives exactly once. If the other account refuses it, it comes back.</summary>
    /// <returns>The new balance.</returns>
    [Atomic]
    Task<decimal> Transfer(string receiver, decimal amount);

    /// <summary>Takes back the money of a transfer that was refused.</summary>
    [Atomic]
    Task Refund(decimal amount);

    /// <summary>Sets money aside. The hold is cancelled after three days, unless it is captured.</summary>
    [Atomic]
    Task Hold(string name, decimal amount);

    /// <summary>Transfers the money of a hold.</summary>
    [Atomic]
    Task Capture(string name, string receiver);

    Task<AccountState> Read();

    /// <summary>Lists the changes of the balance by their numbers, the newest first.</summary>
    /// <param name="cursor">The <c>Next</c> of the previous page; null for the first.</param>
    Task<EntryPage<long, Booking>> ReadLedger(int limit, string? cursor);
}

/// <summary>One change of an account's balance.</summary>
/// <param name="Balance">The balance afterwards.</param>
[GenerateSerializer, Alias("Wallet.Booking")]
public sealed record Booking(
    [property: Id(0)] string Reason, [property: Id(1)] decimal Amount, [property: Id(2)] decimal Balance);

[GenerateSerializer, Alias("Wallet.AccountState")]
public sealed class AccountState
{
    public const string ByOwner = "owner";

    /// <summary>Null until the account is opened.</summary>
    [Id(0)]
    public string? Owner { get; set; }

    /// <summary>Does not include the holds.</summary>
    [Id(1)]
    public decimal Balance { get; set; }

    [Id(2)]
    public Dictionary<string, decimal> Holds { get; set; } = [];

    /// <summary>Why a transfer last came back; null if none has.</summary>
    [Id(3)]
    public string? LastRefusal { get; set; }

    /// <summary>The number of the ledger's newest entry.</summary>
    [Id(4)]
    public long LastBooking { get; set; }
}
