using System.Text.Json.Nodes;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Records;
using HaAgent.Model.Settings;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

public sealed class EtcdOptionsTests
{
    [Theory]
    [InlineData("""{"host":"etcd.example.org"}""", "http://etcd.example.org:2379/")]
    [InlineData("""{"host":"10.0.0.1:4001"}""", "http://10.0.0.1:4001/")]
    [InlineData("""{"host":"10.0.0.1","port":4001}""", "http://10.0.0.1:4001/")]
    [InlineData("""{"host":"[fd00::1]:2379"}""", "http://[fd00::1]:2379/")]
    [InlineData("""{"host":"fd00::1"}""", "http://[fd00::1]:2379/")]
    [InlineData("""{"host":"10.0.0.1","protocol":"https"}""", "https://10.0.0.1:2379/")]
    [InlineData("""{"hosts":"a:1, b:2,c"}""", "http://a:1/ http://b:2/ http://c:2379/")]
    [InlineData("""{"hosts":["a:1","[::1]:2"]}""", "http://a:1/ http://[::1]:2/")]
    [InlineData("""{"url":"https://u:p%40ss@etcd:443/v3"}""", "https://etcd/")]
    [InlineData("""{"url":"http://etcd"}""", "http://etcd:2379/")]
    [InlineData("""{"proxy":"http://proxy:80"}""", "http://proxy/")]
    [InlineData("""{"srv":"example.org"}""", "srv://example.org/")]
    public void ParsesEveryEndpointFormatOfPatroni(string section, string expected)
    {
        var options = Read(section);
        Assert.Equal(expected, string.Join(' ', options.Endpoints));
    }

    [Theory]
    [InlineData("""{"hosts":"a"}""", true)]
    [InlineData("""{"hosts":"a","use_proxies":"on"}""", false)]
    [InlineData("""{"proxy":"http://a:1"}""", false)]
    public void DiscoversMembers_UnlessBehindProxy(string section, bool discovers) =>
        Assert.Equal(discovers, Read(section).DiscoverMembers);

    [Theory]
    [InlineData("""{"host":"a"}""", true)]
    [InlineData("""{"host":"a","protocol":"https"}""", false)]
    [InlineData("""{"url":"https://a"}""", false)]
    public void AllowsAdvertisedHttpUrls_OnlyWithoutTls(string section, bool isAllowed) =>
        Assert.Equal(isAllowed, Read(section).IsUrlAllowed(new("http://b:2379")));

    [Fact]
    public void ReadsCredentialsFromUrlOrSettings()
    {
        Assert.Equal(("u", "p@ss"), ReadCredentials("""{"url":"http://u:p%40ss@etcd"}"""));
        Assert.Equal(("v", "w"), ReadCredentials("""{"url":"http://u:p@etcd","username":"v","password":"w"}"""));
        Assert.Equal((null, null), ReadCredentials("""{"host":"etcd"}"""));
    }

    [Theory]
    [InlineData("""{}""", "etcd3")]
    [InlineData("""{"host":"bad host"}""", "etcd3.host")]
    [InlineData("""{"host":"etcd:99999"}""", "etcd3.host")]
    [InlineData("""{"hosts":[]}""", "etcd3.hosts")]
    [InlineData("""{"hosts":"a:1,b:x"}""", "etcd3.hosts")]
    [InlineData("""{"url":"etcd:2379"}""", "etcd3.url")]
    [InlineData("""{"host":"etcd","protocol":"gopher"}""", "etcd3.protocol")]
    [InlineData("""{"host":"etcd","username":"u"}""", "etcd3.password")]
    [InlineData("""{"srv":"http://example.org"}""", "etcd3.srv")]
    [InlineData("""{"srv_suffix":"prod"}""", "etcd3")]
    [InlineData("""{"host":"etcd","protocol":"https","cacert":"/does/not/exist"}""", "etcd3.cacert")]
    [InlineData("""{"host":"etcd","protocol":"https","key":"/does/not/exist"}""", "etcd3.key")]
    [InlineData("""{"host":"etcd","protocol":"https","cert":"/does/not/exist"}""", "etcd3.cert")]
    public void NamesInvalidSetting(string section, string setting) =>
        Assert.Equal(setting, Assert.Throws<ConfigurationException>(() => Read(section)).Setting);

    [Fact]
    public void RejectsInvalidCertificateFiles()
    {
        var directory = Directory.CreateTempSubdirectory("haagent-options-").FullName;
        try
        {
            var garbage = Path.Combine(directory, "garbage.pem");
            File.WriteAllText(garbage, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
            var certificates = TestCertificates.Create(directory);
            Assert.Equal("etcd3.cacert", GetInvalidSetting(new() { ["cacert"] = garbage }));
            Assert.Equal("etcd3.cacert", GetInvalidSetting(new() { ["cacert"] = certificates.ClientKey }));
            Assert.Equal("etcd3.cert", GetInvalidSetting(new() { ["cert"] = certificates.ClientCertificate }));
            Assert.Equal(
                "etcd3.key",
                GetInvalidSetting(new() { ["cert"] = certificates.ClientCertificate, ["key"] = certificates.ServerKey })
            );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        static string? GetInvalidSetting(JsonObject section)
        {
            section["host"] = "etcd";
            section["protocol"] = "https";
            return Assert.Throws<ConfigurationException>(() => EtcdOptions.Read(section, "batman", null, "a")).Setting;
        }
    }

    [Fact]
    public void OmitsPasswordFromErrors()
    {
        var error = Assert.Throws<ConfigurationException>(() => Read("""{"url":"ftp://u:hush-hush@etcd"}"""));
        Assert.DoesNotContain("hush-hush", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("service", "batman", "/service/batman/leader")]
    [InlineData("/service/", "batman", "/service/batman/leader")]
    [InlineData("//a//b/", "/c/", "/a/b/c/leader")]
    public void CollapsesSlashesInKeyPaths(string keyNamespace, string scope, string leader) =>
        Assert.Equal(leader, new DcsKeys(keyNamespace, scope).LeaderPath);

    private static EtcdOptions Read(string section) =>
        EtcdOptions.Read(JsonNode.Parse(section)!.AsObject(), "batman", null, "a");

    private static (string? User, string? Password) ReadCredentials(string section) =>
        (Read(section).User?.Name, Read(section).User?.Password);
}
