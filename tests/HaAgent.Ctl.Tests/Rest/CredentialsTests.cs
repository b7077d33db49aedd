using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Rest;

/// <summary>Tests when <c>haagentctl</c> reads the REST API password, and which servers receive the password.</summary>
[Collection(nameof(ConnectTimeoutSensitive))]
public sealed class CredentialsTests : IDisposable
{
    private const string Credentials = "authentication: {username: a, password: b}";
    private const string Header = "Basic YTpi";

    private readonly CtlTestDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task SendsNothing_WhenCertificateIsUntrusted()
    {
        using var caCertificate = CreateSelfSignedCertificate();
        using var impostor = CreateSelfSignedCertificate();
        await using var member = new FakeMemberApi(impostor, (200, "{}"));
        var file = _directory.Write("ca.pem", caCertificate.ExportCertificatePem());
        var result = await RunAsync(member, $"ctl: {{cacert: '{file}', {Credentials}}}", "pause", "batman");
        Assert.Empty(member.Requests);
        Assert.Contains("Put the CA that signs", result.Error, Ordinal);
    }

    [Fact]
    public async Task SendsNoPasswordOverHttpInTlsCluster_UnlessInsecure()
    {
        await using var member = new FakeMemberApi((200, "{}"));
        var settings = $"restapi: {{listen: 'a:1', certfile: /a.crt, {Credentials}}}";
        var result = await RunAsync(member, settings, "pause", "batman");
        Assert.Empty(member.Requests);
        Assert.Contains("does not use TLS", result.Error, Ordinal);

        await RunAsync(member, settings, "-k", "pause", "batman");
        Assert.Equal([Header], member.Authorizations);
    }

    [Fact]
    public async Task ReadsPasswordFileOnlyForModifyingRequests()
    {
        await using var member = new FakeMemberApi((200, """{"patroni":{"version":"4.1.4"}}"""), (200, "{}"));
        var settings = $$"""
            restapi: {authentication: {username: a, password_file: '{{_directory.Path}}/rest'} }
            postgresql: {authentication: {superuser: {password_file: /nowhere} } }
            """;
        Assert.Equal(0, (await RunAsync(member, settings, "list", "batman")).ExitCode);
        Assert.Equal(0, (await RunAsync(member, settings, "version", "batman")).ExitCode);
        var refused = await RunAsync(member, settings, "pause", "batman");
        Assert.StartsWith("Error: restapi.authentication.password_file", refused.Error, Ordinal);

        _directory.Write("rest", "b\n");
        await RunAsync(member, settings, "pause", "batman");
        Assert.Equal([null, Header], member.Authorizations);
    }

    [Theory]
    [InlineData("ctl: {auth: 'a:b'}")]
    [InlineData("{ctl: {" + Credentials + "}, restapi: {authentication: {username: c, password_file: /nowhere}}}")]
    public async Task UsesTheCtlSection_WhenItHasCredentials(string settings)
    {
        await using var member = new FakeMemberApi((200, "{}"));
        await RunAsync(member, settings, "pause", "batman");
        Assert.Equal([Header], member.Authorizations);
    }

    [Fact]
    public async Task Fails_WhenThePasswordIsMissing()
    {
        await using var member = new FakeMemberApi((200, "{}"));
        var result = await RunAsync(member, "ctl: {authentication: {username: a}}", "pause", "batman");
        Assert.StartsWith("Error: ctl.authentication.password: is not set.", result.Error, Ordinal);
        Assert.Empty(member.Requests);
    }

    private static X509Certificate2 CreateSelfSignedCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
    }

    private static Task<CtlRunResult> RunAsync(FakeMemberApi member, string yaml, params string[] arguments)
    {
        var cluster = new FakeClusterDcs
        {
            ["leader"] = "n0",
            ["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", member.Url),
        };
        return new InProcessCtl(cluster) { Configuration = Yaml11.Parse(yaml, "test")!.ToJsonString() }.RunAsync(
            arguments
        );
    }
}
