using System.Formats.Tar;
using System.IO.Compression;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Each secret in these tests is <c>PLANTED</c>, followed by the name of its place.</summary>
public class SupportBundleTests : DoctorTestBase
{
    private const string DynamicSettings = """
        {"postgresql": {
           "parameters": {"archive_mode": "on", "archive_command": "echo PLANTEDarchive >&2",
                          "app.license": "PLANTEDparameter"},
           "recovery_conf": {"restore_command": "AWS_ID=PLANTEDrestore false"},
           "callbacks": {"on_start": "/bin/sh -c 'echo PLANTEDcallback; exit 1'"},
           "from_s3": {"command": "/bin/false PLANTEDmethod", "bucket": "s3://id:PLANTEDurl@backups"}},
         "comment": "PLANTEDunknown"}
        """;

    private const string LocalSettings = """
        {"restapi": {"http_extra_headers": {"X-Gateway": "PLANTEDheader"}},
         "bootstrap": {"post_bootstrap": "/bin/sh -c 'echo PLANTEDbootstrap'"},
         "haagent": {"webhooks": [{"url": "http://127.0.0.1:1/PLANTEDhook", "secret": "PLANTEDsignature-of-the-hook"}],
           "pgbouncer": {"poolers": ["127.0.0.1:1"], "authentication": {"username": "x", "password": "PLANTEDpooler"}}},
         "tags": {"vault": "PLANTEDtag"},
         "postgresql": {
           "before_stop": "/bin/true PLANTEDstop",
           "parameters": {"log_statement": "ddl", "log_line_prefix": "%m [%p] %a "},
           "authentication": {"rewind": {"sslpassword": "PLANTEDkey"}},
           "pg_hba": ["local all all trust", "host replication all 127.0.0.1/32 scram-sha-256",
                      "host all x all ldap ldapserver=x ldapbasedn=y ldapbinddn=z ldapbindpasswd=PLANTEDldap",
                      "host all all 127.0.0.1/32 scram-sha-256"]}}
        """;

    private const string Raise = """
        DO $$ BEGIN
          SET application_name = 'PLANTEDname';
          RAISE LOG E'PLANTEDlog\nFATAL:  PLANTEDline';
          RAISE WARNING 'shutting down PLANTEDwarning' USING DETAIL = 'PLANTEDdetail', HINT = 'PLANTEDhint';
          RAISE 'card PLANTEDraise' USING ERRCODE = '42501';
        END $$
        """;

    [Fact]
    public async Task ContainsNoSecret_OfAClusterThatIsHealthy()
    {
        using var directory = TempDirectory.Create("bundle");
        await StartClusterAsync(TestCertificates.Create(directory.Path));
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await WaitForOnlyProblemsAsync("critical pooler_down .: PgBouncer at 127.0.0.1:1 does not respond");
        await PlantSecretsInLogsAsync(leader);

        var path = directory.GetFilePath("bundle.tar.gz");
        var result = await Cluster.Ctl.RunAsync(["doctor", "--output", path]);

        Assert.StartsWith($"Wrote {path}", result.Err, StringComparison.Ordinal);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        var files = ReadArchive(path);
        Assert.Empty(
            from file in files
            from line in file.Value.Split('\n')
            where
                line.Contains("PLANTED", StringComparison.Ordinal)
                || line.Contains("rest secret", StringComparison.Ordinal)
            select $"{file.Key}: {line[Math.Max(0, line.IndexOf("PLANTED", StringComparison.Ordinal) - 80)..]}"
        );
        var prefix = $"haagent-bundle/members/{(leader.Name == "a" ? 1 : 2)}-{leader.Name}";
        Assert.Contains($"data_dir: {leader.DataDirectory}", files[$"{prefix}/haagent.yml"], StringComparison.Ordinal);
        Assert.Contains("primary_conninfo = ", files[$"{prefix}/postgresql.conf"], StringComparison.Ordinal);
        Assert.Contains("ldapserver=<masked>", files[$"{prefix}/pg_hba.conf"], StringComparison.Ordinal);
        Assert.Contains("execute <unnamed>: <masked>", files[$"{prefix}/postgresql.log"], StringComparison.Ordinal);
        Assert.Contains("on_start", files[$"{prefix}/haagent.log"], StringComparison.Ordinal);
        Assert.Contains("ttl: 20", files["haagent-bundle/dcs/config.yml"], StringComparison.Ordinal);

        // Without its client certificate, b cannot reach a, although haagentctl reaches both.
        var b = Cluster["b"];
        var overrides = Json(LocalSettings);
        overrides["ctl"] = null;
        Reload(b, b.Configuration with { LocalOverrides = overrides });
        await WaitForProblemsAsync("warning peer_unreachable b: the REST API of a cannot be reached: TLS fails");
    }

    private static async Task PlantSecretsInLogsAsync(TestNode leader)
    {
        // Whenever the agent applies its configuration, it removes primary_conninfo from postgresql.auto.conf.
        var appliedCount = leader.CountLogged(LogId.NothingToReload);
        await leader.Rest.PatchConfigAsync(Json("""{"comment": "PLANTEDchange"}"""));
        await Eventually.HoldsAsync("the leader has applied the change", LongTimeout, () =>
            leader.CountLogged(LogId.NothingToReload) > appliedCount
        );
        await Eventually.HoldsAsync("the journal has the old value", LongTimeout, async () =>
            (await leader.Rest.GetAsync("/events")).Body.Contains("PLANTEDunknown", StringComparison.Ordinal)
        );
        await leader.QueryAsync("CREATE ROLE app\nPASSWORD 'PLANTEDstatement'");
        await leader.QueryAsync("ALTER SYSTEM SET primary_conninfo = 'host=x password=PLANTEDconninfo'");
        await leader.QueryAsync("SELECT pg_reload_conf()::text, pg_switch_wal()::text");
        await Assert.ThrowsAsync<PostgresException>(() => leader.QueryAsync("SELECT 'PLANTEDinput'::int"));
        await Assert.ThrowsAsync<PostgresException>(() => leader.QueryAsync(Raise));
        await File.AppendAllTextAsync(Path.Combine(leader.DataDirectory, "postgresql.base.conf"), "# PLANTEDcomment\n");
        string[] logged = ["PLANTEDarchive", "PLANTEDcallback", "PLANTEDstatement", "PLANTEDconninfo", "PLANTEDinput"];
        await Eventually.HoldsAsync("the secrets are in the log", LongTimeout, () =>
            logged.Concat(["PLANTEDraise", "PLANTEDname"]).All(secret => CountLogLines(leader, secret) > 0)
        );
    }

    private static Dictionary<string, string> ReadArchive(string path)
    {
        using var archive = new TarReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        var files = new Dictionary<string, string>();
        while (archive.GetNextEntry() is { } entry)
        {
            files[entry.Name] = new StreamReader(entry.DataStream ?? Stream.Null).ReadToEnd();
        }

        return files;
    }

    private async Task StartClusterAsync(TestCertificates certificates)
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                Certificates = certificates,
                Password = "PLANTEDsuperuser",
                DcsOverrides = Json(DynamicSettings),
                LocalOverrides = Json(LocalSettings),
            }
        );
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(node.Configuration with { RewindPassword = "PLANTEDrewind" });
            node.Start(
                new Dictionary<string, string?>
                {
                    ["PATRONI_REPLICATION_PASSWORD"] = "PLANTEDvariable",
                    ["AWS_SECRET_ACCESS_KEY"] = "PLANTEDenvironment",
                }
            );
        }

        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
    }
}
