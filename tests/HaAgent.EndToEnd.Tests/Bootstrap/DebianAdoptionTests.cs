using HaAgent.Configuration.Yaml;
using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Bootstrap;

/// <summary>
/// Adopts a server from <c>pg_createcluster</c> with the settings, roles and rules of "Adopt a Debian server" in
/// docs/start/manual-setup.md.
/// </summary>
public sealed class DebianAdoptionTests : ClusterTestBase
{
    private const string Heading = "Adopt a Debian server";

    [Fact]
    public async Task AdmitsReplicaAndQuery_WithTheDocumentedRules()
    {
        Assert.SkipUnless(
            PostgresInstallation.IsDebianPackage && ServiceUser.Name == "postgres",
            "This test needs Debian's PostgreSQL and its user postgres."
        );
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var (first, second) = (Cluster.Nodes[0], Cluster.Nodes[1]);
        WriteDocumentedSettings(first);
        WriteDocumentedSettings(second);
        await PrepareServerAsync(first);

        first.Start();
        await Eventually.HoldsAsync("the adopted server is the primary", LongTimeout, async () =>
            await first.Rest.CheckHealthAsync("/primary") == 200
        );
        Assert.EndsWith("primary", await QueryAsync(first, first), StringComparison.Ordinal);

        second.Start();
        await Eventually.HoldsAsync("the new member streams", LongTimeout, () =>
            Cluster.DcsKeyContainsAsync($"members/{second.Name}", "streaming")
        );
        Assert.EndsWith("standby", await QueryAsync(first, second), StringComparison.Ordinal);
    }

    private static string GetConfigDirectory(TestNode node) =>
        Path.Join(node.RootDirectory, $"etc/{PostgresInstallation.Major}/main");

    private static DeploymentPage ReadPage(TestNode node) =>
        new(
            "docs/start/manual-setup.md",
            ("/var/lib/postgresql/17/main", node.DataDirectory),
            ("/etc/postgresql/17/main", GetConfigDirectory(node)),
            ("/usr/lib/postgresql/17/bin", node.Configuration.BinDirectory),
            ("10.0.0.0/24", "127.0.0.0/24"),
            ("...", "secret")
        );

    private static void WriteDocumentedSettings(TestNode node)
    {
        var settings = Yaml11.Parse(ReadPage(node).GetBlock(Heading, "config_dir"), "page")!.AsObject();
        settings["postgresql"]!["pg_hba"] = null;
        node.WriteConfiguration(node.Configuration with { LocalOverrides = settings });
    }

    /// <summary>Creates Debian's server, runs the page's commands on it, and stops it.</summary>
    private static async Task PrepareServerAsync(TestNode node)
    {
        // The test's members use loopback, so remove Debian's rules for it, which other hosts would not match.
        var script = $$"""
            export PG_CLUSTER_CONF_ROOT={{node.RootDirectory}}/etc
            export PGHOST={{node.Configuration.RunDirectory}} PGPORT={{node.Configuration.PostgresPort}}
            mkdir "$PG_CLUSTER_CONF_ROOT"
            pg_createcluster {{PostgresInstallation.Major}} main --datadir {{node.DataDirectory}} \
              --socketdir "$PGHOST" --port "$PGPORT" --logfile {{node.RootDirectory}}/debian.log \
              --start-conf disabled -- --no-sync
            sed -i '/^host/d' {{GetConfigDirectory(node)}}/pg_hba.conf
            sed -i '/^external_pid_file/d' {{GetConfigDirectory(node)}}/postgresql.conf

            PATH={{node.Configuration.BinDirectory}}:$PATH
            export PGDATA={{GetConfigDirectory(node)}}
            pg_ctl start --log {{node.RootDirectory}}/debian.log
            trap 'pg_ctl stop' EXIT
            sudo() { [ "$1" != -u ] || shift 2; "$@"; }
            {{ReadPage(node).GetBlock(Heading, "CREATE ROLE")}}
            """;
        var result = await CommandRunner.RunAsync("bash", ["-ec", script], LongTimeout, unprivileged: true);
        Assert.DoesNotContain("ERROR", result.EnsureSuccess().Err, StringComparison.Ordinal);
    }

    /// <summary>Returns a member's role. <c>haagentctl query</c> has only the login in the host's file.</summary>
    private static async Task<string> QueryAsync(TestNode host, TestNode member)
    {
        const string Sql = "SELECT CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'primary' END";
        string[] arguments = ["-c", host.ConfigurationFile, "query", "--member", member.Name, "--command", Sql];
        return (await CommandRunner.RunAsync(AgentBinaries.Ctl, arguments, LongTimeout)).EnsureSuccess().Out.Trim();
    }
}
