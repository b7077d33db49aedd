using System.Text.Json.Nodes;
using HaAgent.Model.Settings;

namespace HaAgent.Model.Tests.Settings;

public class ReplicaMethodTests
{
    [Theory]
    [InlineData(
        """
            { "restore": { "command": "wal-g 'fetch it'", "retries": 3, "fast": true, "slow": false,
            "no_leader": 1, "host": null, "role": "x" } }
            """,
        "fetch it|--retries=3|--fast=True|--slow=False|--no_leader=1|--host=None|"
            + "--scope=demo|--role=replica|--datadir=/d|--connstring=host=a"
    )]
    [InlineData(
        """
            { "restore": { "command": "pgbackrest --delta restore", "keep_data": true, "no_params": true,
            "no_leader": true, "stanza": "demo" } }
            """,
        "--delta|restore|--stanza=demo"
    )]
    [InlineData("{}", "--scope=demo|--role=replica|--datadir=/d|--connstring=host=a")]
    public void PassesSameArgumentsAsPatroni(string section, string expected) =>
        Assert.Equal(expected.Split('|'), ReadSingle(section).BuildArguments("demo", "/d", "host=a"));

    [Fact]
    public void UsesMethodName_WithoutCommand() => Assert.Equal(["restore"], ReadSingle("{}").Invocation!.Command);

    [Fact]
    public void DefaultsToBaseBackup() => Assert.Equal([ReplicaMethod.BaseBackup], ReplicaMethod.Read([], FailOnError));

    [Fact]
    public void SkipsMalformedMethodWithoutShowingItsCommand()
    {
        var errors = new List<string>();
        var methods = ReplicaMethod.Read(
            Parse("""{ "create_replica_method": "one,basebackup", "one": { "command": "copy --key 'secret" } }"""),
            e => errors.Add(e.Message)
        );
        Assert.Equal([ReplicaMethod.BaseBackup], methods);
        Assert.Equal(
            ["postgresql.one.command = '(a command)': cannot be split into arguments: the quote ' is not closed."],
            errors
        );
    }

    private static ReplicaMethod ReadSingle(string section)
    {
        var postgresql = Parse(section);
        postgresql["create_replica_methods"] = new JsonArray("restore");
        return Assert.Single(ReplicaMethod.Read(postgresql, FailOnError));
    }

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();

    private static void FailOnError(ConfigurationException error) => Assert.Fail(error.Message);
}
