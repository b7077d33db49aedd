using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;
using HaAgent.Runtime.Status;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Shared.Agents;

/// <summary>Starts the REST API from YAML, as the agent does, for tests of its access control.</summary>
internal static class SecuredApi
{
    public const string Password = "authentication: {username: admin, password: pw}";
    public const string PasswordHeader = "Authorization: Basic YWRtaW46cHc=\r\n";

    /// <summary>Returns a non-loopback IPv4 address of this host. The test is skipped if there is none.</summary>
    public static IPAddress GetExternalAddress()
    {
        var address = NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .Select(own => own.Address)
            .FirstOrDefault(own => own.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(own));
        Assert.SkipWhen(address is null, "This host has no IPv4 address except loopback.");
        return address;
    }

    /// <summary>Builds the options of the REST API from YAML fragments.</summary>
    /// <param name="restapi">Keys of the <c>restapi</c> section, in YAML flow style.</param>
    /// <param name="otherSections">Further YAML sections.</param>
    public static RestApiOptions ParseOptions(string restapi = "", string otherSections = "") =>
        RestApiOptions.Read(
            (JsonObject)Yaml11.Parse($"restapi: {{listen: '127.0.0.1:0', {restapi}}}\n{otherSections}", "test")!
        );

    public static Task<TestApiServer> StartAsync(
        string restapi = "",
        string otherSections = "",
        NodeStatus? status = null,
        ILoggerFactory? logs = null
    ) =>
        TestApiServer.StartAsync(
            status ?? NodeStatusBuilder.Primary(TestApiServer.Clock),
            ParseOptions(restapi, otherSections),
            logs,
            clock: new LongTimeoutClock()
        );
}
