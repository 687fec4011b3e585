using System.Text;
using Microsoft.AspNetCore.Http;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Web;

namespace Orleans.Raft.Fuzz;

/// <summary>The parts of an HTTP request. The first byte chooses the part. Each is read, or refused as bad input.
/// </summary>
internal sealed class HttpInputTarget : FuzzTarget
{
    private static readonly string[] Samples =
    [
        "\0a%2Fb/%ff+%25", "\u0001am9icy8A/w==", "\u0002\"17\", W/\"3\"", "\u0002*",
        "\u0003" + """{"conditions":[{"key":"a","version":0},{"keyBase64":"/w==","value":"\u00e9"}],"writes":[]}""",
        "\u0003" + """{"writes":[{"key":"~orleans","value":"","ttl":1.5},{"key":"b","delete":true}]}""",
        "\u0004" + """[1.5e300,"a",null,true,{"date":"2030-01-31T10:00:00+02:00"},{"time":"00:10:00"}]""",
        "\u0004" + """{"guid":"f81d4fae-7dec-11d0-a765-00a0c91e6bf6"}""",
    ];

    public override string Name => "http-input";

    public override byte[] Generate(FuzzRandom random) => Encoding.UTF8.GetBytes(random.Of<string>(Samples));

    public override Reading Read(byte[] input)
    {
        if (input is not [var part, .. var bytes]) return Reading.Refused;
        string text = Encoding.UTF8.GetString(bytes);
        try
        {
            return new Reading(true, (part % 5) switch
            {
                0 => Wire.Unescape(text),
                1 => Wire.FromBase64("key", text).Length,
                2 => new Preconditions(new DefaultHttpContext { Request = { Headers = { IfMatch = text } } }.Request),
                3 => TransactionRoute.BuildAsync(Wire.Parse<TransactionBody>(bytes), new FuzzStore(), default).GetAwaiter().GetResult(),
                _ => IndexRoutes.Parse("equals", bytes),
            });
        }
        catch (Exception failure) when (failure is Refusal or KeyValueArgumentException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is byte[] key)
            RequireSame(key, Wire.Unescape(string.Concat(key.Select(one => $"%{one:x2}"))));
        if (reading.Content is StoreTransaction built
            && built.Writes.Any(one => one.Key.Span.StartsWith("~orleans/"u8)))
            throw new FindingException("a transaction writes a reserved key");
        if (reading.Content is Preconditions { OnlyVersion: { } only } conditions
            && (!conditions.Allow(only) || conditions.Allow(only ^ 1)))
            throw new FindingException("a condition allows another version than its only one");
    }

    public override long AllocationBound(int inputLength) => (1 << 20) + (200L * inputLength);
}
