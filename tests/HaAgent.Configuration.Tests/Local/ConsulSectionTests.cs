using System.Text.Json.Nodes;
using HaAgent.Configuration.Ctl;
using HaAgent.Configuration.Generating;
using HaAgent.Configuration.Local;
using HaAgent.Dcs;
using HaAgent.Registration;
using HaAgent.Setup.Validation;

namespace HaAgent.Configuration.Tests.Local;

/// <summary>Tests how the <c>consul</c> section is selected, and how its token is protected.</summary>
public sealed class ConsulSectionTests : IDisposable
{
    private const string Secret = "hunter2";

    private readonly TempConfigDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void TakesPrecedenceOverEtcd_AndReportsThat()
    {
        var root = Load("consul: {host: a}\netcd3: {host: b}").Root;

        Assert.Equal("consul", DcsSections.Choose(root).Name);
        Assert.StartsWith("etcd3: is ignored, because the consul section", GetNotice(root), StringComparison.Ordinal);
    }

    [Fact]
    public void EmptyVariableDoesNotSelectConsul() =>
        Assert.Equal("etcd3", DcsSections.Choose(Load("etcd3: {host: b}", ("PATRONI_CONSUL_TOKEN", "")).Root).Name);

    [Theory]
    [InlineData("{checks: [serfHealth]}", "consul.checks: is ignored.")]
    [InlineData("{scheme: https, verify: false}", "Consul's certificate is not verified")]
    [InlineData("{url: 'https://a', verify: false, cacert: /ca.crt}", "is ignored, because consul.cacert is set.")]
    public void WarnsAboutSetting(string section, string expected) =>
        Assert.Contains(expected, GetNotice(Load("consul: " + section).Root), StringComparison.Ordinal);

    [Fact]
    public void ReadsTokenFromFile()
    {
        var file = _directory.WriteFile("token", Secret + "\n");

        Assert.Equal(Secret, Load("consul: {host: a}", ("PATRONI_CONSUL_TOKEN_FILE", file)).GetText("consul.token"));
    }

    [Fact]
    public void PrintedConfigurationMasksDcsCredentials()
    {
        var configuration = Load(
            "consul: {host: a}\nzookeeper: {auth_data: {digest: 'a:" + Secret + "'}}",
            ("PATRONI_CONSUL_TOKEN", Secret)
        );

        Assert.DoesNotContain(Secret, ConfigurationValidator.ToYaml(configuration), StringComparison.Ordinal);
        Assert.Equal(Secret, configuration.GetText("consul.token"));
    }

    [Theory]
    [InlineData("PATRONI_CONSUL_TOKN", "consul.token", null)]
    [InlineData("PATRONI_CONSUL_ACL_TOKEN", "consul.token", Secret)]
    [InlineData("HAAGENT_CONSUL_CA_CERT", "consul.cacert", Secret)]
    public void WarnsAboutUnknownVariable_AndAcceptsSynonym(string name, string setting, string? value)
    {
        var configuration = Load("consul: {host: a}", (name, Secret), ("PATRONI_VERSION", "4"));

        Assert.Matches($"^{name}: .*{setting}", Assert.Single(configuration.Warnings));
        Assert.Equal(value, configuration.GetText(setting));
    }

    [Fact]
    public void DcsUrlKeepsTokenTlsAndDatacenter()
    {
        var path = _directory.WriteFile("x.yml", "consul: {url: 'https://x', port: 1, token_file: /t, dc: east}\n");

        Assert.Equal(
            """{"consul":{"token_file":"/t","dc":"east","scheme":"https","host":"y:8500"},"namespace":"db"}""",
            CtlConfiguration.Load(path, TestVariables.Empty, DcsFactory.Sections, "consul://y/db").Root.ToJsonString()
        );
    }

    [Fact]
    public void GeneratedConfigurationUsesConsul_WhenVariablesNameIt()
    {
        var environment = TestVariables.Create(("PATRONI_CONSUL_HOST", "127.0.0.1:8500"));

        var root = ConfigurationTemplate.Create("localhost", [], environment, AgentSchema.Local);

        Assert.Equal(["consul"], DcsSections.Known.Where(root.ContainsKey));
    }

    private static string GetNotice(JsonObject root) =>
        Assert.Single(DcsSections.FindWarnings(root).Concat(AgentSchema.Local.FindWarnings(root)));

    private LocalConfiguration Load(string yaml, params (string, string)[] variables) =>
        LocalConfiguration.Load(
            _directory.WriteFile("x.yml", yaml + "\n"),
            TestVariables.Create(variables),
            AgentSchema.Local
        );
}
