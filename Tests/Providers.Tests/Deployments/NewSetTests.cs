using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Providers.Tests.Generated;

namespace Orleans.Raft.Providers.Tests;

public interface ITagsGrain : IGrainWithIntegerKey
{
    [Atomic]
    Task Add(string tag);

    [Atomic]
    Task<string> Read();
}

/// <summary>A developer turns a list with duplicates into a set, in a grain with atomic methods.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class NewSetTests : IDisposable
{
    /// <summary>Each run reads, adds a tag twice in two calls, and reads again.</summary>
    private const string Source = """
        using System; using System.Collections.Generic; using System.Threading.Tasks; using Orleans;
        using Orleans.Runtime; using Orleans.Raft.Grains.Interfaces; using Orleans.Raft.Providers.Tests;
        [GenerateSerializer] public class Post { [Id(0)] public List<string> Tags { get; set; } = []; }
        public class TagsGrain([PersistentState("post")] IPersistentState<Post> post) : Grain, ITagsGrain
        {
            public Task Add(string tag) { post.State.Tags.Add(tag); return Task.CompletedTask; }
            public Task<string> Read() => Task.FromResult(string.Concat(post.State.Tags));
        }
        public class RunGrain : Grain, IWeekGrain
        {
            public async Task<string> Run()
            {
                ITagsGrain tags = GrainFactory.GetGrain<ITagsGrain>(0);
                string said = await tags.Read();
                for (int time = 0; time < 2; time++)
                {
                    try { await tags.Add("a"); }
                    catch (ArgumentException refusal) when (refusal.Message.Contains("[Drop")) { said += " refused"; }
                }
                return $"{said} {await tags.Read()}";
            }
        }
        """;

    private readonly CompiledSilo _silo = new();

    public void Dispose() => _silo.Dispose();

    [Fact]
    public async Task The_duplicates_stay_stored_until_the_class_gives_them_up()
    {
        string set = Source.Replace("List<", "HashSet<").Replace("\"a\"", "\"b\"");
        Assert.Equal(" aa", await RunAsync(Source));

        Assert.Equal("a refused refused a", await RunAsync(set));
        Assert.Equal("aa aaaa", await RunAsync(Source));
        Assert.Equal("a ab", await RunAsync(set.Replace("[GenerateSerializer]", "[GenerateSerializer, DropDuplicates]")));
    }

    private Task<string> RunAsync(string source) => _silo.RunAsync(
        CompiledSilo.Compile("Tags", source), host => CompiledSilo.GrainOf<IWeekGrain>(host, "run").Run());
}
