using System.Text.RegularExpressions;
using Newtonsoft.Json;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Reads what was kept in Orleans' binary format, after its class has changed.</summary>
[Collection(nameof(SharedCluster))]
public sealed class BinaryShapeTests(SharedCluster cluster)
{
    /// <summary>Json.NET loses the type of Whole's and Part's tags, and cannot read Alone at all.</summary>
    private const string Source = """
        [Immutable, GenerateSerializer] public sealed class Whole
        {
            [Id(0)] public int Count { get; set; } = 5;
            [Id(1)] public object Tag { get; set; } = 3;
        }
        [Immutable, GenerateSerializer] public sealed class Part(short count)
        {
            [Id(0)] public int Count { get; set; } = 5;
            [Id(1)] public object Tag { get; set; } = 3;
        }
        [Immutable, GenerateSerializer] public sealed class Alone(Uri count)
        {
            [Id(0)] public int Count { get; set; } = 5;
            [Id(1)] public object Tag { get; set; } = 3;
        }
        """;

    private readonly string _name = $"Shapes{Guid.NewGuid():N}";

    [Fact]
    public void A_binary_copy_is_not_misread_after_a_member_has_changed_its_type()
    {
        Release first = Build(Source), changed = Build(Source.Replace("int Count", "decimal Count"));
        Release widened = Build(Source.Replace("int Count", "long Total")
            .Replace("= 3;", "= 4; [Id(2)] public int Added { get; set; }"));
        string part = Write("Part", [(short)0], "\"Shape\"");
        (string, string)[] states =
        [
            ("Whole", Write("Whole", [], "\"Shape\"")), ("Alone", Write("Alone", [null], "\"$shape\"")), ("Part", part),
            // As 0.5.0 has written it.
            ("Part", Regex.Replace(part, ",\"Shape\",\"[^\"]*\"", "")),
        ];

        foreach ((string type, string stored) in states)
        {
            object read = SiloOf(widened, type).Read<object>(stored);
            Assert.Equal((object?[])[5L, 3, 0], read.GetType().GetProperties().Select(member => member.GetValue(read)));
            Assert.StartsWith($"'{type}.Count' cannot be read, because its type has changed",
                Assert.Throws<InvalidDataException>(() => SiloOf(changed, type).Read<object>(stored)).Message);
        }

        string Write(string type, object?[] arguments, string form)
        {
            string stored = SiloOf(first, type).Write(Activator.CreateInstance(first.ResolveType(type), arguments));
            Assert.Contains(form, stored);
            return stored;
        }
    }

    private static JsonSilo SiloOf(Release release, string type) =>
        type == "Whole" ? release.NewSilo(settings => settings.Formatting = Formatting.Indented) : release.Silo;

    private Release Build(string source) => new(_name, [source], cluster.Silo);
}
