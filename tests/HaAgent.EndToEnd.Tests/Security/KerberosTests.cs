using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Security;

/// <summary>Runs a cluster in which all three users log in with tickets from a real KDC.</summary>
public class KerberosTests : ClusterTestBase
{
    private const string Service = "database";

    // A socket in the data directory makes pg_rewind use the agent's connection.
    [Theory]
    [InlineData("hostnogssenc", "disable", false)]
    [InlineData("hostgssenc", null, false)]
    [InlineData("hostgssenc", "require", true)]
    public async Task RewindsFormerPrimary(string rule, string? gssencmode, bool hasSocketInDataDirectory)
    {
        using var realm = TempDirectory.Create("kdc");
        var environment = new Dictionary<string, string?>
        {
            ["KRB5_CONFIG"] = realm.GetFilePath("krb5.conf"),
            ["KRB5_KDC_PROFILE"] = realm.GetFilePath("krb5.conf"),
            ["KRB5_CLIENT_KTNAME"] = realm.GetFilePath("client.keytab"),
            ["KRB5CCNAME"] = realm.GetFilePath("tickets"),
            ["KRB5RCACHEDIR"] = realm.Path,
        };
        await using var kdc = await StartKdcAsync(realm, environment);
        var section = CreateSection(rule, gssencmode, realm.GetFilePath("server.keytab"));
        section["parameters"]!["unix_socket_directories"] = hasSocketInDataDirectory ? "." : realm.Path;
        await PrepareAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                LoopWaitSeconds = 1,
                LocalOverrides = new() { ["postgresql"] = section },
            }
        );
        Cluster.Nodes.ToList().ForEach(node => node.Start(environment));
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        var former = await Cluster.WaitForLeaderAsync(LongTimeout);

        var sender = await former.QueryAsync("SELECT pid FROM pg_stat_replication");
        LinuxProcesses.Suspend(int.Parse(sender!, provider: null));
        await former.QueryAsync("CREATE TABLE lost ()");
        await Cluster.KillHostAndRevokeLeaseAsync(former);
        await Cluster.WaitForLeaderAsync(LongTimeout, former);
        former.Start(environment);

        await Cluster.WaitUntilStreamingAsync(former, LongTimeout);
        var query = await CommandRunner.RunAsync(
            AgentBinaries.Ctl,
            [
                .. new[] { "-c", former.ConfigurationFile, "query", "-U", "postgres", "-d", "template1", "-c" },
                "SELECT principal FROM pg_stat_gssapi WHERE pid = pg_backend_pid()",
            ],
            LongTimeout,
            environment: new Dictionary<string, string?>(environment) { ["PGKRBSRVNAME"] = Service },
            unprivileged: true
        );
        Assert.Contains("agent@TEST", query.Out + query.Err, StringComparison.Ordinal);
        await Eventually.HoldsAsync("the diverged table is gone", LongTimeout, async () =>
            await former.QueryAsync("SELECT to_regclass('lost') IS NULL") == "t"
        );
    }

    /// <summary>The agent uses its own database, so that only the test can log in with a password.</summary>
    private static JsonObject CreateSection(string rule, string? gssencmode, string keytab) =>
        new()
        {
            ["database"] = "template1",
            ["krbsrvname"] = Service,
            ["parameters"] = new JsonObject { ["krb_server_keyfile"] = keytab },
            ["authentication"] = new JsonObject
            {
                ["superuser"] = new JsonObject { ["gssencmode"] = gssencmode },
                ["replication"] = new JsonObject { ["gssencmode"] = gssencmode, ["password"] = null },
                ["rewind"] = new JsonObject { ["gssencmode"] = gssencmode, ["password"] = null },
            },
            ["pg_hba"] = new JsonArray(
                "host postgres postgres 127.0.0.1/32 scram-sha-256",
                $"{rule} template1,replication all 127.0.0.1/32 gss map=agents"
            ),
            ["pg_ident"] = new JsonArray(
                "agents agent@TEST postgres",
                "agents agent@TEST replicator",
                "agents agent@TEST rewind_user"
            ),
        };

    private static async Task<ChildProcess> StartKdcAsync(TempDirectory realm, Dictionary<string, string?> environment)
    {
        var port = Ports.Lease();
        await File.WriteAllTextAsync(
            realm.GetFilePath("krb5.conf"),
            $$"""
            [libdefaults]
            default_realm = TEST
            dns_canonicalize_hostname = false
            qualify_shortname = ""
            [realms]
            TEST = {
              kdc = 127.0.0.1:{{port}}
              kdc_listen = 127.0.0.1:{{port}}
              kdc_tcp_listen = 127.0.0.1:{{port}}
              database_name = {{realm.GetFilePath("principals")}}
              key_stash_file = {{realm.GetFilePath("stash")}}
            }
            """
        );
        await RunAsync(InstalledPrograms.KdbUtil, "create", "-s", "-P", "secret");
        foreach (var principal in (string[])["agent", $"{Service}/localhost", $"{Service}/127.0.0.1"])
        {
            var keytab = realm.GetFilePath(principal == "agent" ? "client.keytab" : "server.keytab");
            await RunAsync(InstalledPrograms.Kadmin, "addprinc", "-randkey", principal);
            await RunAsync(InstalledPrograms.Kadmin, "ktadd", "-k", keytab, principal);
        }

        // The KDC listens long before initdb has finished.
        return ChildProcess.Start(
            new(InstalledPrograms.Kdc, ["-n"]) { LogFile = realm.GetFilePath("kdc.log"), Environment = environment }
        );

        async Task RunAsync(string program, params string[] arguments) =>
            (
                await CommandRunner.RunAsync(program, arguments, LongTimeout, "", environment, unprivileged: true)
            ).EnsureSuccess();
    }
}
