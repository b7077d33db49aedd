using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class CallerLookupTests
{
    private const string Command = """{"postgresql":{"parameters":{"archive_command":"id"}}}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(AddressFamily.InterNetwork, AddressFamily.InterNetwork)]
    [InlineData(AddressFamily.InterNetwork, AddressFamily.InterNetworkV6)]
    [InlineData(AddressFamily.InterNetworkV6, AddressFamily.InterNetwork)]
    public async Task RecognizesTheOwnUser_UntilItClosesTheSocket(AddressFamily ofClient, AddressFamily ofServer)
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6 || ofClient == ofServer, "This host has no IPv6.");
        using var listener = CreateSocket(ofServer);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = CreateSocket(ofClient);
        await client.ConnectAsync(IPAddress.Loopback, ((IPEndPoint)listener.LocalEndPoint!).Port, Token);
        using var accepted = await listener.AcceptAsync(Token);
        var (remote, local) = ((IPEndPoint)accepted.RemoteEndPoint!, (IPEndPoint)accepted.LocalEndPoint!);

        client.Shutdown(SocketShutdown.Send);
        Assert.Equal(Caller.Administrator, CallerLookup.Find(remote, local));

        // The kernel now shows root as the owner. A child process of another test may briefly share the descriptor.
        client.Close();
        await Eventually.HoldsAsync(
            "the closed socket has no owner",
            TimeSpan.FromSeconds(20),
            () => CallerLookup.Find(remote, local) == Caller.OtherLocalUser,
            Token
        );
    }

    [Theory]
    [InlineData("198.51.100.7", false)]
    [InlineData("::ffff:198.51.100.7", false)]
    [InlineData("127.0.0.9", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    public void JudgesByTheAddress_WhenNoSocketIsFound(string address, bool isLocal) =>
        Assert.Equal(
            isLocal ? Caller.OtherLocalUser : Caller.Remote,
            CallerLookup.Find(new(IPAddress.Parse(address), 1), new(IPAddress.Loopback, 1))
        );

    [Theory]
    [InlineData("", "", Command, 403)]
    [InlineData("allowlist: [127.0.0.1]", "", Command, 403)]
    [InlineData("", "haagent: {allow_unauthenticated_commands: true}", Command, 403)]
    [InlineData(SecuredApi.Password, "", Command, 200)]
    [InlineData("", "", """{"pause":true}""", 200)]
    public async Task LetsAnotherUserSetACommand_OnlyWithAPassword(
        string restapi,
        string otherSections,
        string body,
        int code
    )
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can run a client as another user.");
        await using var api = await SecuredApi.StartAsync(restapi, otherSections);
        var request =
            $"PATCH /config HTTP/1.0\r\n{SecuredApi.PasswordHeader}Content-Length: {body.Length}\r\n\r\n{body}";
        var script = $"exec 3<>/dev/tcp/127.0.0.1/{api.Port}; printf %s \"$1\" >&3; cat <&3";

        using var client = Process.Start(
            new ProcessStartInfo("bash", ["-c", script, "client", request])
            {
                UserName = "nobody",
                WorkingDirectory = "/",
                RedirectStandardOutput = true,
            }
        )!;
        var response = RawResponse.Parse(await client.StandardOutput.ReadToEndAsync(Token));

        Assert.Equal(code, response.Code);
        Assert.Equal(code == 403, response.Body.Contains("only root and the agent's user", StringComparison.Ordinal));
        Assert.Equal(code == 403, api.Dcs.Writes.Count == 0);
    }

    private static Socket CreateSocket(AddressFamily family) =>
        family == AddressFamily.InterNetwork
            ? new(family, SocketType.Stream, ProtocolType.Tcp)
            : new(SocketType.Stream, ProtocolType.Tcp);
}
