using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using HaAgent.Configuration.Yaml;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Model.Settings;
using HaAgent.Testing;

namespace HaAgent.Dcs.Tests.Kubernetes;

public sealed class KubernetesOptionsTests : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("kubeconfig");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("labels: {a: 'b,c'}", "kubernetes.labels")]
    [InlineData("labels: {role: primary}", "must not contain role")]
    [InlineData("namespace: ../x", "kubernetes.namespace")]
    [InlineData("ports: [{port: 0}]", "kubernetes.ports")]
    [InlineData("ports: [{port: 1}, {port: 2}]", "must name each port")]
    [InlineData("pod_ip: db-0", "an IP address")]
    [InlineData("use_endpoints: maybe", "kubernetes.use_endpoints")]
    public void RejectsMalformedSetting(string yaml, string message) =>
        Assert.Contains(
            message,
            Assert.Throws<ConfigurationException>(() => Read(yaml)).Message,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("403")]
    [InlineData("[403]")]
    [InlineData("'400,403'")]
    public void ReadsEachFormOfRetriableCodes(string value) =>
        Assert.Contains(403, Read($"retriable_http_codes: {value}").RetriableCodes);

    [Theory]
    [InlineData("stopped", "replica", true, "/master/primary")]
    [InlineData("running", "standby_leader", true, "/primary/primary")]
    [InlineData("running", "replica", false, "/reader/replica")]
    [InlineData("running", "primary", false, "//")]
    [InlineData("creating replica", "uninitialized", false, "1//")]
    public void DerivesLabelsFromMemberRecord(string state, string role, bool holdsLock, string expected)
    {
        var options = Read(
            "{leader_label_value: master, follower_label_value: reader, tmp_role_label: t, bootstrap_labels: {b: 1}}"
        );
        var labels = options.RoleLabels.Get($$"""{"state":"{{state}}","role":"{{role}}"}""", holdsLock);
        Assert.Equal(expected, $"{labels["b"]}/{labels["role"]}/{labels["t"]}");
    }

    [Fact]
    public void ReadsEmbeddedAndRelativeCredentials_FromKubeConfig()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=admin", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UtcNow.AddDays(1)
        );
        File.WriteAllText(_directory.GetFilePath("key"), key.ExportECPrivateKeyPem());
        var data = Convert.ToBase64String(Encoding.ASCII.GetBytes(certificate.ExportCertificatePem()));

        var access = ReadKubeConfig($"client-certificate-data: {data}, client-key: key, username: a, password: b");

        Assert.Equal(
            ("https://api/prefix/", "Basic YTpi", true),
            (access.Server.AbsoluteUri, access.GetAuthorization(), access.Tls!.ClientCertificate!.HasPrivateKey)
        );
    }

    [Theory]
    [InlineData("exec: {command: aws}", "uses exec, which is not supported")]
    [InlineData("client-certificate-data: '!'", "not Base64")]
    [InlineData("tokenFile: missing", "holds no token")]
    public void RejectsUnusableKubeConfig(string user, string message) =>
        Assert.Contains(
            message,
            Assert.Throws<ConfigurationException>(() => ReadKubeConfig(user)).Message,
            StringComparison.Ordinal
        );

    private static KubernetesOptions Read(string yaml) =>
        new(Yaml11.Parse(yaml, "test")!.AsObject(), "demo", "a", new(new("https://api/"), Tls: null, () => null));

    private ApiAccess ReadKubeConfig(string user)
    {
        var path = _directory.GetFilePath("config");
        File.WriteAllText(
            path,
            $$$"""
            current-context: c
            contexts: [{name: c, context: {cluster: c, user: u}}]
            clusters: [{name: c, cluster: {server: "https://api/prefix"}}]
            users: [{name: u, user: { {{{user}}} }}]
            """
        );
        return new KubeConfig(path).GetAccess(contextName: null);
    }
}
