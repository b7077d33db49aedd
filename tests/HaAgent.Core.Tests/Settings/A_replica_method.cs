using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Settings;

public class A_replica_method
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
    public void Is_called_with_the_options_that_its_program_knows_from_Patroni(string section, string expected) =>
        Assert.Equal(expected.Split('|'), Only(section).Arguments("demo", "/d", "host=a"));

    [Fact]
    public void Is_called_by_its_name_when_it_has_no_command() =>
        Assert.Equal(["restore"], Only("{}").Program!.Command);

    [Fact]
    public void Is_pg_basebackup_when_none_is_configured() =>
        Assert.Equal([ReplicaMethod.BaseBackup], ReplicaMethod.Read([], Refused));

    [Fact]
    public void That_cannot_be_called_is_left_out_and_its_words_are_not_shown()
    {
        var refusals = new List<string>();
        var methods = ReplicaMethod.Read(
            Parse("""{ "create_replica_method": "one,basebackup", "one": { "command": "copy --key 'secret" } }"""),
            e => refusals.Add(e.Message)
        );
        Assert.Equal([ReplicaMethod.BaseBackup], methods);
        Assert.Equal(
            ["postgresql.one.command = '(a command)': cannot be split into arguments: the quote ' is not closed."],
            refusals
        );
    }

    private static ReplicaMethod Only(string section)
    {
        var postgresql = Parse(section);
        postgresql["create_replica_methods"] = new JsonArray("restore");
        return Assert.Single(ReplicaMethod.Read(postgresql, Refused));
    }

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();

    private static void Refused(ConfigurationException mistake) => Assert.Fail(mistake.Message);
}
