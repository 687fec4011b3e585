using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Hosting;
using Orleans.CodeGeneration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Runtime.Messaging;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tries every grain method, route and port of a closed cluster with every role, and without a credential. Methods
/// and routes are found by reflection, so a new one is tried too. It must be refused until a list here allows it.
/// </summary>
[Collection(nameof(ClosedCluster))]
public sealed partial class EveryWayInTests(ClosedCluster cluster)
{
    private static readonly string[] s_strangers =
        ["made-up-secret-of-some-other-cluster", SecretText.TokenPrefix + new string('7', 48)];

    private static readonly string[] s_reads =
    [
        .. Methods("IKvGrain", "Get Scan Read ReadMany GetChanges Count"),
        .. Methods("IRouterGrain", "GetRoutes WaitForRoutes GetStatus"),
        .. Methods("IStatesGrain", "List Query Check Find FindStep FindKeyKind ListSlow History DecodeChange"),
        "IBundleGrain.Collect",
    ];

    private static readonly string[] s_writes =
    [
        .. Methods("IKvGrain", "Put Delete Append CompareAndSet Batch Commit DeleteRange"),
        .. Methods("IStatesGrain", "Put TryDeleteTransactional EraseHistory Erase"),
        .. Methods("IKeyRingGrain", "Encrypt Decrypt"), "IAuditGrain.Report",
    ];

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData("Read")]
    [InlineData("Data")]
    [InlineData("Administration")]
    public async Task A_role_reaches_exactly_its_grain_methods(string name)
    {
        Access role = Enum.Parse<Access>(name);
        IHost client = await cluster.ConnectAsync(cluster.Tokens[role]);
        // The router lacks nearly all these methods, so a call that passes the gateway fails without an effect.
        var router = (GrainReference)client.Get<IGrainFactory>().GetGrain<IRouterGrain>(0);
        IInvokable[] calls = [.. ListCalls()];
        Assert.Contains(calls, call => call.GetInterfaceType() == typeof(IManagementGrain));
        List<string> wrong = [];
        foreach (IInvokable call in calls)
        {
            (string method, bool isAllowed) = (NameOf(call), IsAllowed(call, role));
            Exception? failure = await Record.ExceptionAsync(() => client.Get<IGrainReferenceRuntime>()
                .InvokeMethodAsync(router, call, InvokeMethodOptions.None).AsTask());
            if (isAllowed == failure is KvGrainException { Code: KvErrorCodes.AccessDenied })
                wrong.Add($"{method}: {failure?.Message ?? "passed"}");
        }
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task A_reader_reads_but_changes_nothing_and_activates_no_grain_of_the_application()
    {
        IKeyValueStore silo = cluster.Silos[0].Get<IKeyValueStore>();
        await silo.PutAsync("read-only", "before");
        IHost reader = await cluster.ConnectAsync(cluster.Tokens[Access.Read], usesSeeds: true);
        IKeyValueStore store = reader.Get<IKeyValueStore>();
        await Assert.ThrowsAsync<AccessDeniedException>(() => store.PutAsync("read-only", "after"));
        await Assert.ThrowsAsync<AccessDeniedException>(() => store.DeleteRangeAsync(KeyRange.Prefix("read-")));
        await Assert.ThrowsAsync<AccessDeniedException>(() =>
            store.Transaction().Put("read-only", "after").Put("a", "b").CommitAsync());
        IEchoGrain echo = reader.Get<IGrainFactory>().GetGrain<IEchoGrain>(77);
        await RequireDeniedAsync(echo.CountSilos());
        await RequireDeniedAsync(echo.Count(1).CountAsync().AsTask());
        await RequireDeniedAsync(echo.AsReference<IRouterGrain>().GetRoutes());
        Assert.Equal("before", (await store.ReadAsync("read-only"))?.Text);
        Assert.Equal(2, (await reader.Get<IClusterAdministration>().GetStatusAsync()).Nodes.Count);
        Assert.NotNull(await new ActivityQuestion(0, 0, 1).AskAsync(reader.Get<KvClient>(), new("silo-0"), new(1)));
        Assert.Null(await cluster.Silos[0].Get<IGrainFactory>().GetGrain<IManagementGrain>(0)
            .GetActivationAddress(echo));

        static async Task RequireDeniedAsync(Task call) =>
            Assert.Equal(KvErrorCodes.AccessDenied, (await Assert.ThrowsAsync<KvGrainException>(() => call)).Code);
    }

    [Fact]
    public async Task Each_route_serves_exactly_its_roles()
    {
        using var http = new HttpClient { BaseAddress = cluster.Http };
        using HttpResponseMessage list = await SendAsync("GET", "/v1/openapi.json", ClosedCluster.Secret);
        using var routes = JsonDocument.Parse(await list.Content.ReadAsStringAsync());
        (string? Credential, Access Role)[] callers =
        [
            (null, Access.None), .. s_strangers.Select(text => ((string?)text, Access.None)),
            .. cluster.Tokens.Select(token => ((string?)token.Value, token.Key)),
            (ClosedCluster.Secret, Access.Administration),
        ];
        int tried = 0;
        foreach (JsonProperty path in routes.RootElement.GetProperty("paths").EnumerateObject())
        foreach (string method in path.Value.EnumerateObject().Select(operation => operation.Name.ToUpperInvariant()))
        foreach ((string? credential, Access role) in callers)
        {
            Access needed = path.Name.StartsWith("/v1/actions", StringComparison.Ordinal) || path.Name == "/v1/backup"
                ? Access.Administration
                : method is "GET" or "HEAD" ? Access.Read : Access.Data;
            // A request that passes the gate is refused for its unknown parameter, and so has no effect.
            using HttpResponseMessage answer =
                await SendAsync(method, $"{Placeholder().Replace(path.Name, "x")}?probe=1", credential);
            Assert.Equal((method, path.Name, role, role >= needed ? 400 : role == Access.None ? 401 : 403),
                (method, path.Name, role, (int)answer.StatusCode));
            tried++;
        }
        Assert.True(tried > 20 * callers.Length, $"only {tried} requests");

        async Task<HttpResponseMessage> SendAsync(string method, string path, string? credential)
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), path);
            if (credential is not null) request.Headers.Authorization = new("Bearer", credential);
            return await http.SendAsync(request);
        }
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(-1, "the cluster is closed", "neither the secret nor a token")]
    [InlineData(0, "its secret differs", "another secret")]
    [InlineData(1, "does not know the token", "a token that is unknown")]
    public async Task A_stranger_is_refused_on_every_port_and_both_sides_say_why(int stranger, string told,
        string logged)
    {
        string? credential = s_strangers.ElementAtOrDefault(stranger);
        // Orleans would try again for minutes.
        Assert.Contains(told, (await Assert.ThrowsAsync<ConnectionFailedException>(() => cluster.Hosts.StartAsync(
            SecuredCluster.PatientClient(client => client.UseGatewayHosts($"127.0.0.1:{cluster.Gateways[0]}")
                .UseOrleansRaftSecurity(security => ClosedCluster.Give(security, credential)))))).Message);
        Assert.Contains(told, (await Assert.ThrowsAsync<OrleansConfigurationException>(() =>
            cluster.ConnectAsync(credential, usesSeeds: true))).Message);
        Assert.True(SeedStream.IsBroken(await Assert.ThrowsAnyAsync<Exception>(() =>
            SendAsync(cluster.SiloPorts[0], credential, Hello))));
        foreach (string port in (string[])["gateway", "seed", "silo"])
            await cluster.Log.WaitForAsync("Refused a connection", $"the {port} port", logged);
    }

    [Fact]
    public async Task No_token_lets_its_holder_act_as_a_silo()
    {
        SeedMessage[] ofSilos =
        [
            new(SeedMessageKind.Frame, 0, default), new(SeedMessageKind.Link, 0, new byte[16]),
            new(SeedMessageKind.Request, 2, SeedCodec.Encode(new GroupRequest(RequestKind.Write, default))),
        ];
        foreach (string token in cluster.Tokens.Values)
        {
            await Assert.ThrowsAsync<SeedRefusedException>(() => SendAsync(cluster.SiloPorts[0], token, Hello));
            await SendAsync(cluster.Seeds[0], token, Hello);
            foreach (SeedMessage message in ofSilos)
                await Assert.ThrowsAnyAsync<IOException>(() => SendAsync(cluster.Seeds[0], token, Hello, message));
        }
        SiloAddress other = cluster.Silos[1].Get<ILocalSiloDetails>().SiloAddress;
        await RaftTestCluster.WaitAsync("the silos are linked", () =>
            cluster.Silos[0].Get<DirectLinks>().IsInUse(other));
    }

    [Fact]
    public async Task A_caller_that_names_the_secret_without_its_proof_is_refused()
    {
        // This caller even knows the server's key, so only its proof is wrong.
        var real = SharedKey.Of(new SecretText(ClosedCluster.Secret), isSecret: true);
        var forged = new SharedKey(real.Id, real.ServerKey.ToArray(), []) { Proof = new byte[SharedKey.Bytes] };
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, cluster.SiloPorts[0]);
        await Assert.ThrowsAsync<System.Security.Authentication.AuthenticationException>(() =>
            SeedStream.CallAsync(socket, new ClusterTls(null, () => [forged], ClosingState.OfClient(false)), default));
        await cluster.Log.WaitForAsync("silo port", "that it does not have");
    }

    private static SeedMessage Hello =>
        new(SeedMessageKind.Hello, 1, new SeedHello("orleans-raft", null, null, [], false, []).Encode());

    /// <summary>Sends messages of the seeds' protocol, and waits for an answer to each.</summary>
    private static async Task SendAsync(int port, string? credential, params SeedMessage[] messages)
    {
        SharedKey[] keys =
            credential is null ? [] : [SharedKey.Of(new SecretText(credential), !SecretText.IsToken(credential))];
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        using SeedStream stream =
            await SeedStream.CallAsync(socket, new ClusterTls(null, () => keys, ClosingState.OfClient(false)), default);
        foreach (SeedMessage message in messages)
        {
            await stream.SendAsync(message);
            await stream.ReadAsync(default);
        }
    }

    /// <summary>
    /// One call for each method of the store, of Orleans and of an application, with empty arguments.
    /// </summary>
    private static IEnumerable<IInvokable> ListCalls() =>
        new[] { typeof(IKvGrain), typeof(SiloNodes), typeof(CallRules), typeof(IManagementGrain), typeof(IGrain),
                typeof(Runtime.Silo), typeof(IEchoGrain) }
            .SelectMany(type => type.Assembly.GetTypes())
            .Where(type =>
                type is { IsAbstract: false, Namespace: { } space } && type.IsAssignableTo(typeof(IInvokable))
                && space.StartsWith("OrleansCodeGen", StringComparison.Ordinal))
            .Select(type => type.IsGenericTypeDefinition
                ? type.MakeGenericType([.. type.GetGenericArguments().Select(parameter =>
                    parameter.GetGenericParameterConstraints().FirstOrDefault() ?? typeof(object))])
                : type)
            .Select(MakeCall);

    /// <summary>Fills in the arguments that a client refuses to send as null.</summary>
    private static IInvokable MakeCall(Type type)
    {
        var call = (IInvokable)System.Runtime.CompilerServices.RuntimeHelpers.GetUninitializedObject(type);
        foreach (ParameterInfo parameter in call.GetMethod().GetParameters())
        {
            if (parameter.ParameterType == typeof(PooledFrame))
                call.SetArgument(parameter.Position, PooledFrame.CopyOf([]));
            else if (parameter.ParameterType is { IsArray: true, ContainsGenericParameters: false } array
                && call.GetInterfaceType() == typeof(IKvGrain))
                call.SetArgument(parameter.Position, Array.CreateInstanceFromArrayType(array, 0));
        }
        return call;
    }

    private static bool IsAllowed(IInvokable call, Access role)
    {
        Type contract = call.GetInterfaceType();
        bool isRead = s_reads.Contains(NameOf(call))
            || contract.Name is "IClusterManifestSystemTarget" or "IGrainCallCancellationExtension";
        bool isWrite = s_writes.Contains(NameOf(call))
            || (contract.Assembly == Assembly.GetExecutingAssembly() && !contract.IsAssignableTo(typeof(ISystemTarget)))
            || contract.Name is "IAsyncEnumerableGrainExtension" or "ICancellationSourcesExtension";
        return role >= (isRead ? Access.Read : isWrite ? Access.Data : Access.Administration);
    }

    /// <summary>
    /// The name in a request has a generic method's type parameters, and the method's own name does not.
    /// </summary>
    private static string NameOf(IInvokable call) => $"{call.GetInterfaceType().Name}.{call.GetMethod().Name}";

    private static IEnumerable<string> Methods(string contract, string names) =>
        names.Split(' ').Select(name => $"{contract}.{name}");

    [GeneratedRegex(@"\{[^}]*\}")]
    private static partial Regex Placeholder();
}
