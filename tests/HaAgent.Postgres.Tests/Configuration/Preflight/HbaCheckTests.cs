using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Preflight;

/// <summary>The member has the address 10.0.0.1. In the test data, semicolons separate the rules.</summary>
public sealed class HbaCheckTests : IDisposable
{
    private const string Rewind = "host all all 0.0.0.0/0 md5";
    private const string Replication = "host replication all 0.0.0.0/0 md5";

    private readonly TempDirectory _directory = TempDirectory.Create("hba");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("host replication replicator 10.0.0.0/24 scram-sha-256")]
    [InlineData("host replication replicator 10.0.0.7/0 md5")]
    [InlineData("host replication replicator 10.0.0.7/24 md5")]
    [InlineData("host replication replicator 10.0.0.0 255.255.255.0 md5 # the database network")]
    [InlineData("host replication replicator 10.0.0.2/32 md5; host replication replicator 10.0.1.3/32 md5")]
    [InlineData("host postgres, replication other,\"replicator\" all trust")]
    [InlineData("hostssl replication all samenet cert")]
    [InlineData("host replication +standbys .example.org md5")]
    [InlineData("host replication /^repl 10.0.0.0/8 md5")]
    [InlineData("host replication +guests all reject; host replication all all md5")]
    [InlineData("hostnossl replication all all reject; hostssl replication all all md5")]
    [InlineData("include_dir hba.d")]
    public void ReportsNothing_WhenReplicationMayBeAccepted(string rules) =>
        Assert.Empty(GetWarnings($"{rules}; {Rewind}"));

    [Theory]
    [InlineData("local replication all trust")]
    [InlineData("# host replication all all md5")]
    [InlineData("host replication replicator 127.0.0.1/32 md5; host replication replicator localhost md5")]
    [InlineData("host replication repl 10.0.0.0/24 md5")]
    [InlineData("host replication all all reject")]
    public void Warns_WhenReplicationIsRefused(string rules) =>
        Assert.StartsWith(
            "postgresql.pg_hba: no rule accepts replication connections of the user replicator from other members",
            Assert.Single(GetWarnings($"{rules}; {Rewind}")),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("")]
    [InlineData("host all postgres 10.0.0.0/24 md5")]
    [InlineData("host app all all md5; host sameuser all all md5")]
    public void WarnsOnlyWithUsePgRewind_WhenRewindIsRefused(string rules)
    {
        Assert.Matches("database postgres of the user rewinder", Assert.Single(GetWarnings($"{rules}; {Replication}")));
        Assert.Empty(GetWarnings($"{rules}; {Replication}", """{"postgresql": {"use_pg_rewind": false}}"""));
    }

    [Fact]
    public void AcceptsAnyRemoteNetwork_WhenConnectAddressIsHostName()
    {
        const string Change = """{"postgresql": {"connect_address": "db1:5432"}}""";
        Assert.Empty(GetWarnings($"host replication all 192.0.2.0/24 md5; {Rewind}", Change));
        Assert.Single(GetWarnings($"host replication all 127.0.0.0/8 md5; {Rewind}", Change));
    }

    [Fact]
    public void ChecksBootstrapRulesOnlyUntilDataDirectoryExists()
    {
        const string Bootstrap = $$"""{"bootstrap": {"pg_hba": ["{{Rewind}}"] } }""";
        Assert.Empty(GetWarnings(rules: null)); // The rules will come from the leader.
        Assert.Matches("^bootstrap.pg_hba: no rule accepts replication", Assert.Single(GetWarnings(null, Bootstrap)));

        File.WriteAllText(_directory.GetFilePath("PG_VERSION"), "15\n");
        File.WriteAllLines(_directory.GetFilePath("pg_hba.conf"), ["# A comment", Replication]);
        Assert.Matches("/pg_hba.conf: .* pg_rewind could not", Assert.Single(GetWarnings(null, Bootstrap)));
    }

    [Theory]
    [InlineData("host all,replication all all md5", false, 0)]
    [InlineData("host all all localhost md5; hostssl replication +standbys .example.org cert", false, 0)]
    [InlineData("host sameuser all 127.0.0.1 255.0.0.0 md5; host replication \\; all 192.0.2.0/24 md5", false, 0)]
    [InlineData("hostnossl all,replication all all reject; hostssl all,replication all 0.0.0.0/0 md5", false, 0)]
    [InlineData("host all,replication +guests all reject; host all,replication all samenet md5", false, 0)]
    [InlineData("host replication all 10.0.0.1/32 reject; host all,replication all all md5", false, 0)]
    [InlineData("local all postgres peer; host all all all reject; host replication all all md5", true, 0)]
    [InlineData("include_dir rules", false, 0)]
    [InlineData("host all all all md5", false, 1)]
    [InlineData("host all,replication all all md5", true, 1)]
    [InlineData("local all all peer; host all,replication all 10.0.0.0/8 md5", false, 1)]
    [InlineData("host all postgres all reject; host all,replication all all md5", false, 1)]
    [InlineData("host replication all 0.0.0.0/0 reject; host all,replication all all md5", false, 1)]
    [InlineData("host shop app all md5", false, 2)]
    public void FindsOnlyCertainLockouts(string rules, bool usesSocket, int count)
    {
        var section = new JsonObject { ["pg_hba"] = rules.Replace(';', '\n'), ["use_unix_socket"] = usesSocket };
        var proposed = new JsonObject { ["postgresql"] = section };

        Assert.Equal(
            count,
            HbaCheck.FindNewLockouts(Build(rules: null, """{"postgresql": {"pg_hba": null}}"""), proposed).Count()
        );
        Assert.Empty(HbaCheck.FindNewLockouts(Build("include local_rules_take_precedence", "{}"), proposed));
    }

    private List<string> GetWarnings(string? rules, string change = "{}") =>
        [.. HbaCheck.GetWarnings(Build(rules, change))];

    private PostgresEffectiveConfiguration Build(string? rules, string change)
    {
        var root = JsonNode
            .Parse(
                $$"""
                {
                  "postgresql": {
                    "listen": "0.0.0.0:5432", "connect_address": "10.0.0.1:5432", "data_dir": "{{_directory.Path}}",
                    "use_pg_rewind": true,
                    "authentication": {
                      "superuser": { "username": "postgres", "password": "a" },
                      "replication": { "username": "replicator", "password": "b" },
                      "rewind": { "username": "rewinder", "password": "c" }
                    }
                  }
                }
                """
            )!
            .AsObject();
        root["postgresql"]!["pg_hba"] = rules?.Replace(';', '\n');
        MergePatch.Apply(root, JsonNode.Parse(change)!.AsObject());
        var options = PostgresOptions.Read(root, "demo", "a");
        return PostgresEffectiveConfiguration.Build(options, []);
    }
}
