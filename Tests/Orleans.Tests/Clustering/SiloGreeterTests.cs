using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class SiloGreeterTests
{
    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    public async Task A_greeting_that_times_out_is_repeated_only_if_the_silo_listens(bool listens, int expected)
    {
        using var silo = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silo.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        if (listens) silo.Listen();
        int greetings = 0;

        await SiloGreeter.GreetAsync((IPEndPoint)silo.LocalEndPoint!,
            () => ++greetings == 1 ? Task.FromException(new TimeoutException()) : Task.CompletedTask, default);

        Assert.Equal(expected, greetings);
    }
}
