using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests a client whose gateways accept calls and never answer.</summary>
public sealed class ConnectionTests
{
    private readonly List<long> _keys = [];
    private readonly GatewayProber _prober;
    private readonly ClusterConnection _connection;

    public ConnectionTests()
    {
        var options = new OrleansRaftClientOptions { AttemptTimeout = TimeSpan.FromMilliseconds(20) };
        var cluster = NeverAnswers.Of<IClusterClient>(_keys.Add);
        _prober = new GatewayProber(
            new ServiceCollection().AddSingleton<IGrainFactory>(cluster).BuildServiceProvider());
        _connection = new ClusterConnection(
            cluster, _prober, new GatewayTerms(), Options.Create(options), NullLogger<ClusterConnection>.Instance);
    }

    [Fact]
    public void Invalid_client_options_are_refused_by_their_names()
    {
        using IHost host = new HostBuilder().UseOrleansClient(client => client.UseLocalhostClustering()
            .AddOrleansRaftClient(options => options.AttemptTimeout = options.StatusTimeout = TimeSpan.Zero)).Build();
        OptionsValidationException refusal = Assert.Throws<OptionsValidationException>(
            () => host.Services.GetRequiredService<IOptions<OrleansRaftClientOptions>>().Value);
        Assert.Matches("AttemptTimeout is .* StatusTimeout is ", refusal.Message);
    }

    [Fact]
    public async Task After_an_attempt_without_an_answer_the_next_one_uses_another_gateway()
    {
        var gateways = new ServingGateways(key => Task.FromResult<GroupReplyMessage?>(new(0, [], null, $"silo{key}")));
        await gateways.RunCycleAsync();
        var leaders = new GroupLeaders(gateways);
        var calls = new GatewayCalls(_prober, leaders, TimeSpan.FromMilliseconds(20), NullLogger.Instance);
        for (int i = 0; i < 3; i++)
        {
            var batch = new WaitingBatch(new GroupId(1), new GroupRequest(RequestKind.Write, new byte[10]));
            await new RoundSender(leaders, planner: null!,
                calls.SendAsync).SendAsync([batch]).WaitAsync(RaftTestCluster.Deadline);
            Assert.Equal(GroupReplyStatus.Unknown, (await batch.Task).Status);
        }
        Assert.Equal(3, _keys.Distinct().Count());
    }

    [Fact]
    public async Task If_a_gateway_does_not_send_the_routes_another_one_is_asked()
    {
        for (int i = 0; i < 3; i++)
            Assert.Null(await _connection.GetRoutesAsync().AsTask().WaitAsync(RaftTestCluster.Deadline));
        Assert.Equal(3, _keys.Distinct().Count());
    }

    /// <summary>A cluster whose grains never answer.</summary>
    public class NeverAnswers : DispatchProxy
    {
        private Action<long> _asked = _ => { };

        public static T Of<T>(Action<long> asked) where T : class
        {
            T proxy = Create<T, NeverAnswers>();
            ((NeverAnswers)(object)proxy)._asked = asked;
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod!.Name)
            {
                case nameof(IGrainFactory.GetGrain):
                    _asked((long)args![0]!);
                    bool isStore = targetMethod.ReturnType == typeof(IKvGrain);
                    return isStore ? Of<IKvGrain>(_asked) : Of<IRouterGrain>(_asked);
                case nameof(IKvGrain.Execute): return new TaskCompletionSource<GroupReplyMessage>().Task;
                case nameof(IRouterGrain.GetRoutes): return new TaskCompletionSource<RoutesMessage>().Task;
                default: throw new NotSupportedException(targetMethod.Name);
            }
        }
    }
}
