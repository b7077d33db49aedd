using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Ctl.Tests.Commands;

/// <summary>Every printed configuration is checked with <c>haproxy -c</c>.</summary>
public sealed class HaProxyConfigCommandTests : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("cfg", withSpace: true);
    private readonly FakeClusterDcs _cluster = SampleClusters.ThreeMembers();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task PrintsOnlyHttpChecks_WithoutThePush()
    {
        var text = await PrintAsync("{}");

        Assert.Contains("server n0 10.0.0.1:5432 check port 8008\n", text, StringComparison.Ordinal);
        Assert.DoesNotContain("stats socket", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HandlesIpv6TlsAndUnusualNames()
    {
        var files = TestCertificates.Create(_directory.Path);
        _cluster["members/n0"] = SampleClusters.PrimaryMemberJson("[fd00::1]", "https://[fd00::2]:8443");
        _cluster["members/n 1"] = SampleClusters.ReplicaMemberJson("db.invalid", "https://db.invalid:8008");
        _cluster["members/n#1"] = SampleClusters.ReplicaMemberJson("10.0.0.9");
        _cluster["members/bad"] = SampleClusters.ReplicaMemberJson("a$b");

        var text = await PrintAsync(
            "{}",
            "--ca-file",
            files.CaCertificate,
            "--client-cert",
            files.ClientCertificateWithKey
        );

        Assert.Contains(
            "[fd00::1]:5432 check port 8443 addr [fd00::2] check-ssl verify required",
            text,
            StringComparison.Ordinal
        );
        Assert.Contains("check-sni db.invalid verifyhost db.invalid crt '", text, StringComparison.Ordinal);
        Assert.Contains("bind [::]:5000 v4v6", text, StringComparison.Ordinal);
        Assert.Contains("server n_1_ 10.0.0.9:5432", text, StringComparison.Ordinal);
        Assert.DoesNotContain("server bad", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"haagent":{"pgbouncer":{"databases_file":"/a"}}}""")]
    [InlineData("""{"haagent":{"haproxy":{"backends":{"haagent-direct":"/primary","w":"/pgbouncer"}}}}""")]
    public async Task BypassesThePoolersOnTheDirectPort(string configuration)
    {
        var text = await PrintAsync(configuration, "--direct-port", "5002");

        Assert.Single(text.Split('\n'), "listen haagent-direct");
        var direct = Assert.Single(text.Split("\n\n"), section => section.Contains(":5002", StringComparison.Ordinal));
        Assert.Matches(@"(?s)OPTIONS /primary\n.*shutdown-sessions.*n0 10.0.0.1:5432 ", direct);
        Assert.Contains("n0 10.0.0.1:6432 ", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsTheSessionsOfPoolersOpen()
    {
        _cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","proxy_url":"postgres://10.0.1.2:7432/postgres" """
        );

        var text = await PrintAsync(
            """{"haagent":{"pgbouncer":{"address":"/tmp/.s.PGSQL.6433","databases_file":"/a"}}}"""
        );

        var write = text.Split("\nlisten ").Single(section => section.StartsWith("write", StringComparison.Ordinal));
        Assert.Contains("OPTIONS /pgbouncer\n", write, StringComparison.Ordinal);
        Assert.Contains("server n0 10.0.0.1:6433 ", write, StringComparison.Ordinal);
        Assert.Contains("server n1 10.0.1.2:7432 check port 8008 addr 10.0.0.2", write, StringComparison.Ordinal);
        Assert.DoesNotContain("shutdown-sessions", write, StringComparison.Ordinal);
        Assert.Matches("\n    server n0 .* tcp-ut 7s\n", write);
    }

    [Theory]
    [InlineData("{}", "")]
    [InlineData("""{"haagent":{"pgbouncer":{"address":"127.0.0.1:6432"}}}""", "?pgbouncer=up")]
    [InlineData("""{"haagent":{"haproxy":{"backends":{"write":"/primary","read":"/replica"}}}}""", "")]
    public async Task SendsWritesOnlyToThePrimarysPooler_WhenPoolersDoNotFollowTheLeader(string settings, string query)
    {
        var sections = (await PrintAsync(settings, "--target=pgbouncer")).Split("\nlisten ");

        Assert.Contains($"OPTIONS /primary{query}\n", sections[1], StringComparison.Ordinal);
        Assert.Contains("server n0 10.0.0.1:6432 ", sections[1], StringComparison.Ordinal);
        Assert.Contains("shutdown-sessions", sections[1], StringComparison.Ordinal);
        Assert.Contains($"OPTIONS /replica{query}\n", sections[2], StringComparison.Ordinal);
        Assert.DoesNotContain("shutdown-sessions", sections[2], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/primary", true)]
    [InlineData("/pgbouncer", false)]
    public async Task Warns_WhenTheWriteBackendDefeatsThePoolerHandover(string path, bool warns)
    {
        var settings =
            $$"""{"haagent": {"pgbouncer": {"databases_file": "/a"}, "haproxy": {"backends": {"w": "{{path}}"} } } }""";

        var result = await new InProcessCtl(_cluster) { Configuration = settings }.RunAsync("haproxy-config", "batman");

        Assert.Equal((0, warns), (result.ExitCode, result.Error.Contains("refuses new", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task FollowsTheSettingsOfThePush()
    {
        var text = await PrintAsync(
            """{"haagent":{"haproxy":{"sockets":["lb1:9999","lb2:9999"],"backends":{"ro":"/replica?lag=1MB","rw":"/master","s":"/sync"}}}}"""
        );

        Assert.Contains("listen rw\n    bind *:5000\n", text, StringComparison.Ordinal);
        Assert.Contains("listen s\n    bind *:5002\n", text, StringComparison.Ordinal);
        Assert.Contains("OPTIONS /replica?lag=1MB\n", text, StringComparison.Ordinal);
        Assert.Contains("server n0 10.0.0.1:5432 check port 8008\n", text, StringComparison.Ordinal);
        Assert.Contains("bind *:9999\n", text, StringComparison.Ordinal);
        Assert.Contains("acl member src 10.0.0.3\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", "admin")]
    [InlineData("127.0.0.1", "127.0.0.9", "")]
    [InlineData("10.0.0.2", "127.0.0.1", "admin")]
    [InlineData("10.0.0.21", "127.0.0.1", "")]
    public async Task TcpAdminSocketAcceptsLoopback_OnlyOnTheHostOfAMember(string proxy, string source, string expected)
    {
        await using var haproxy = new HaProxyInstance();
        var adminPort = Ports.Lease();
        var statsPort = Ports.Lease();
        var result = await new InProcessCtl(_cluster).RunAsync(
            "haproxy-config",
            "batman",
            $"--admin-socket={proxy}:{adminPort}",
            $"--write-port={haproxy.WritePort}",
            $"--read-port={haproxy.ReadPort}",
            $"--stats-port={statsPort}"
        );

        // This HAProxy has another user, directory and address.
        var directory = Path.GetDirectoryName(haproxy.SocketPath)!;
        var text = result
            .Out.Replace("/var/lib/haproxy", directory, StringComparison.Ordinal)
            .Replace(" user haproxy", "", StringComparison.Ordinal)
            .Replace($"bind {proxy}:", "bind 127.0.0.1:", StringComparison.Ordinal);
        await haproxy.StartAsync(haproxy.GlobalSection + text);

        Assert.Equal(expected, await GetLevelAsync(source, adminPort));
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite,
            File.GetUnixFileMode(Path.Join(directory, $"haagent-{adminPort}.sock"))
        );
        Assert.Equal(proxy != "10.0.0.21", result.Error.Contains("every local user", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("{}", "must be from 1 to 65535", "--write-port=0")]
    [InlineData("{}", "The port 7000 would be used twice", "--read-port=7000")]
    [InlineData("{}", "--bind must be an IP address", "--bind=a b")]
    [InlineData("{}", "--admin-socket must be", "--admin-socket=admin.sock")]
    [InlineData("""{"restapi":{"verify_client":"required"}}""", "name that file with --client-cert")]
    [InlineData("""{"haagent":{"haproxy":{"backends":{"w":"/pgbouncer"}}}}""", "to replicas", "--target=postgresql")]
    public async Task PrintsNothing_WhenTheResultWouldBeWrong(string settings, string error, params string[] options)
    {
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers("https://10.0.0.1:8008")) { Configuration = settings };

        var result = await ctl.RunAsync(["haproxy-config", "batman", .. options]);

        Assert.Equal((1, ""), (result.ExitCode, result.Out));
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
    }

    private static async Task<string> GetLevelAsync(string source, int port)
    {
        var token = TestContext.Current.CancellationToken;
        using var client = new System.Net.Sockets.TcpClient(System.Net.IPEndPoint.Parse(source));
        try
        {
            await client.ConnectAsync("127.0.0.1", port, token);
            await client.GetStream().WriteAsync("show cli level\n"u8.ToArray(), token);
            using var reader = new StreamReader(client.GetStream());
            return (await reader.ReadToEndAsync(token)).Trim();
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            return "";
        }
    }

    private async Task<string> PrintAsync(string settings, params string[] options)
    {
        var ctl = new InProcessCtl(_cluster) { Configuration = settings };
        var result = await ctl.RunAsync(["haproxy-config", "batman", .. options]);
        Assert.True(result.ExitCode == (result.Error.Contains("is left out", Ordinal) ? 1 : 0), result.Error);
        var file = _directory.GetFilePath("haproxy.cfg");
        await File.WriteAllTextAsync(file, result.Out, TestContext.Current.CancellationToken);
        var check = await CommandRunner.RunAsync(
            InstalledPrograms.HaProxy,
            ["-c", "-f", file],
            TimeSpan.FromMinutes(1)
        );
        Assert.True(check.ExitCode == 0, check.Out + check.Err + result.Out);
        return result.Out;
    }
}
