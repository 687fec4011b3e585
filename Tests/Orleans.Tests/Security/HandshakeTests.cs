using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the handshake with a secret or a token, also against the steps that 0.8.0 takes.</summary>
public sealed class HandshakeTests
{
    private const int BareProofBytes = 1 + SharedKey.Bytes;

    private readonly SharedKey _ofSilo = KeyOf(ClosedCluster.Secret), _ofCaller = KeyOf(ClosedCluster.Secret);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_caller_is_recognised_without_making_a_certificate(bool blocks)
    {
        (Stream near, Stream far) = await ConnectAsync();
        TlsHandshake silo = Begin(_ofSilo), caller = Begin(_ofCaller);
        Task<SslStream> calling = blocks ? Task.Run(() => caller.Connect(near)) : caller.ConnectAsync(near, default);
        using SslStream accepted = await silo.AcceptAsync(far, default);
        using SslStream connected = await calling;
        Assert.True(silo.IsSilo);
        Assert.Equal((true, false), (_ofSilo.HasCertificate, _ofCaller.HasCertificate));
    }

    [Fact]
    public async Task A_proof_that_was_sent_on_one_connection_is_refused_on_another()
    {
        byte[] proof = await ReceiveProofAsync(_ofSilo.Certificate, BareProofBytes + sizeof(ushort));
        Assert.Equal(-1, proof.AsSpan().IndexOf(_ofCaller.Proof.Span));
        await Assert.ThrowsAsync<AuthenticationException>(() => SendProofAsync(proof));
    }

    [Fact]
    public async Task The_bare_proof_of_the_last_release_is_sent_to_its_silos_and_accepted_from_its_callers()
    {
        var key = new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = _ofSilo.ServerKey.ToArray() };
        byte[] proof = await ReceiveProofAsync(SharedKey.SelfSign("silo", ECDsa.Create(key)), BareProofBytes);
        Assert.Equal([(byte)Closing.Closed, .. _ofCaller.Proof.ToArray()], proof);
        Assert.True((await SendProofAsync(proof)).IsSilo);
    }

    [Theory]
    [InlineData(true, "its secret differs")]
    [InlineData(false, "it cannot read the cluster's tokens yet")]
    public async Task A_silo_that_lacks_its_tokens_refuses_another_secret_for_good(bool isSecret, string reason)
    {
        (Stream near, Stream far) = await ConnectAsync();
        var starting = new ClusterTls(null, () => [_ofSilo], new(Closing.Closed))
        {
            FindToken = (_, _) => throw new TimeoutException(),
        };
        Task accepting = starting.Begin(TlsPeer.Certified).AcceptAsync(far, default);
        TlsHandshake caller = Begin(SharedKey.Of(new SecretText(SecretText.MakeToken()), isSecret));

        var refusal = await Assert.ThrowsAsync<AuthenticationException>(() => caller.ConnectAsync(near, default));
        Assert.StartsWith(reason, refusal.Message);
        Assert.Equal(isSecret, caller.HasRefused);
        Assert.Contains("another secret", (await Assert.ThrowsAsync<AuthenticationException>(() => accepting)).Message);
    }

    private static SharedKey KeyOf(string secret) => SharedKey.Of(new SecretText(secret), isSecret: true);

    private static TlsHandshake Begin(SharedKey key) =>
        new ClusterTls(null, () => [key], new(Closing.Closed)).Begin(TlsPeer.Silo);

    private static async Task<(Stream Near, Stream Far)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var near = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await near.ConnectAsync(listener.LocalEndpoint);
        Socket far = await listener.AcceptSocketAsync();
        return (new NetworkStream(near, ownsSocket: true), new NetworkStream(far, ownsSocket: true));
    }

    /// <summary>Plays a silo, and returns what a caller sends it.</summary>
    private async Task<byte[]> ReceiveProofAsync(SslStreamCertificateContext certificate, int bytes)
    {
        (Stream near, Stream far) = await ConnectAsync();
        Task<SslStream> calling = Begin(_ofCaller).ConnectAsync(near, default);
        using var silo = new SslStream(far);
        await silo.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions { ServerCertificateContext = certificate });
        byte[] proof = new byte[bytes];
        await silo.ReadExactlyAsync(proof).AsTask().WaitAsync(RaftTestCluster.Deadline);
        await silo.WriteAsync(new[] { (byte)Closing.Closed });
        using SslStream connected = await calling;
        return proof;
    }

    /// <summary>Plays a caller, and returns the silo's side of the handshake.</summary>
    private async Task<TlsHandshake> SendProofAsync(byte[] proof)
    {
        (Stream near, Stream far) = await ConnectAsync();
        TlsHandshake silo = Begin(_ofSilo);
        Task<SslStream> accepting = silo.AcceptAsync(far, default);
        using var caller = new SslStream(near);
        await caller.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = $"{_ofCaller.Id}.orleans-raft",
            RemoteCertificateValidationCallback = (_, shown, _, _) => _ofCaller.IsOf((X509Certificate2)shown!),
        });
        await caller.WriteAsync(proof);
        using SslStream accepted = await accepting.WaitAsync(RaftTestCluster.Deadline);
        return silo;
    }
}
