using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Serialization;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Compares the default format with Orleans' binary serializer and with version 0.3.0, on random states.
/// FUZZ_INPUTS sets the number of seeds.</summary>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.All)]
public sealed class RoundTripTests(SharedCluster cluster)
{
    private static int Seeds =>
        int.TryParse(Environment.GetEnvironmentVariable("FUZZ_INPUTS"), out int given) ? given : 200;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Whatever_the_binary_serializer_brings_back_comes_back_and_stays_readable_for_the_last_release(
        bool camelCase)
    {
        var silo = new JsonSilo(cluster.Silo,
            settings => settings.ContractResolver = camelCase ? new CamelCasePropertyNamesContractResolver() : null);
        var check = new Check(silo, cluster.Silo.GetRequiredService<Serializer>());
        int seeds = camelCase ? Seeds / 4 : Seeds;
        for (check.Seed = 0; check.Seed < seeds; check.Seed++)
            new RandomValues(new Random(check.Seed), cluster.Client).Draw(depth: check.Seed % 4, check);
        Assert.True(
            check.Faults.Count == 0, $"{check.Faults.Count} faults:\n{string.Join('\n', check.Faults.Take(25))}");
        Assert.True(check.Same > seeds / 2 && check.Repaired > seeds / 2,
            $"{check.Same} same, {check.Repaired} repaired");
    }

    [Fact]
    public void A_damaged_state_is_read_or_refused()
    {
        var silo = new JsonSilo(cluster.Silo);
        var list = new List<object?> { 1.5m, new Cell(1, 2), new byte[] { 1 }, Int128.One, null };
        byte[] valid = Encoding.UTF8.GetBytes(silo.Write(new Twins<object>(
            new Twins<object>(list, list), new Dictionary<Cell, Color[]> { [(Cell)list[1]!] = [Color.Red] })));
        for (int seed = 0; seed < Testing.Effort.Scaled(5 * Seeds); seed++)
        {
            var random = new Random(seed);
            byte[] damaged = [.. valid];
            int at = random.Next(valid.Length);
            if (seed % 3 == 0) damaged = [.. valid[..at], .. valid[random.Next(valid.Length)..]];
            else damaged[at] = seed % 3 == 1 ? valid[random.Next(valid.Length)] : (byte)random.Next(256);
            Exception? failure = Record.Exception(() => silo.Json.Deserialize<Twins<object>>(new BinaryData(damaged)));
            Assert.True(failure is null or InvalidDataException or Newtonsoft.Json.JsonException
                || failure.StackTrace!.Contains("Newtonsoft.Json.", StringComparison.Ordinal),
                $"seed {seed}: {failure}");
        }
    }

    private sealed class Check(JsonSilo silo, Serializer binary) : IDrawn
    {
        public int Seed { get; set; }

        /// <summary>The states that 0.3.0 brings back too.</summary>
        public int Same { get; private set; }

        public int Repaired { get; private set; }

        public List<string> Faults { get; } = [];

        public void Take<T>(Func<T> next)
        {
            for (int i = 0; i < 4; i++)
            {
                var state = new Box<T> { Value = next() };
                string expected = Description.Of(state);
                if (Try(() => Description.Of(binary.Deserialize<Box<T>>(binary.SerializeToArray(state)))) != expected)
                    continue;
                if ((FindFault(state, expected) ?? FindFaultAsRoot(state.Value)) is not { } fault) continue;
                Faults.Add($"seed {Seed}: {expected}\n    {fault}");
                return;
            }
        }

        private static string Try(Func<string> work)
        {
            string? result = null;
            return Record.Exception(() => result = work()) is { } failure ? $"fails: {failure.Message}" : result!;
        }

        private static string Whole(string json) => json.Replace(".0,", ",").Replace(".0}", "}").Replace(".0]", "]");

        private static bool Fails(string result) => result.StartsWith("fails: ", StringComparison.Ordinal);

        private List<States.Finding> Rehearse<T>(string stored)
        {
            List<States.Finding> found = [];
            using var none = new States.SharedRows("");
            States.TreeComparison.TryCompare(
                new BinaryData(stored), silo.Json.Serialize(silo.Read<T>(stored)), typeof(T),
                    new(silo.Json.Codecs, none), found);
            return found;
        }

        /// <summary>The state is itself a collection, a struct or a scalar.</summary>
        private string? FindFaultAsRoot<T>(T state)
        {
            string ours = Try(() => silo.Write(state)), read = Try(() => Description.Of(silo.Read<T>(ours)));
            return read == Description.Of(state) ? null : $"alone, it comes back as {read}\n    {ours}";
        }

        private string? FindFault<T>(T state, string expected)
        {
            (string ours, string old) = (Try(() => silo.Write(state)), Try(() => silo.WriteOld(state)));
            if (Fails(ours)) return $"the write {ours}";
            if (Read(ours) != expected) return $"comes back as {Read(ours)}\n    {ours}";
            if (Rehearse<T>(ours) is [var finding, ..])
                return $"a rehearsal without a change reports {finding}\n    {ours}";
            string before = Fails(old) ? old : ReadOld(old);
            if (before == expected) Same++;
            else Repaired++;
            // Where only a trial read shows a loss, a string or address that is no longer shared counts as one.
            bool mayAdd = expected.Contains("[,]");
            // Json.NET adds ".0" to a whole decimal.
            (string written, string usual) = expected.Contains("Decimal") ? (Whole(ours), Whole(old)) : (ours, old);
            // Json.NET does not write the members of a struct that is zero.
            if (before == expected && !ours.Contains("\"$exact:", StringComparison.Ordinal)
                && !(mayAdd ? written.StartsWith(usual[..^1], StringComparison.Ordinal) : written == usual))
                return $"has other bytes:\n    {ours}\n    {old}";
            if (Fails(before)) return null;
            if (ReadOld(ours) != before) return $"0.3.0 reads {ReadOld(ours)}\n    and not {before}";
            return Fails(Read(old)) ? $"what 0.3.0 wrote {Read(old)}\n    {old}" : null;

            string Read(string json) => Try(() => Description.Of(silo.Read<T>(json)));

            string ReadOld(string json) => Try(() => Description.Of(silo.ReadOld<T>(json)));
        }
    }
}
