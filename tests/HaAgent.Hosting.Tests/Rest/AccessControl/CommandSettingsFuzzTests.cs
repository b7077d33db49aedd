using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class CommandSettingsFuzzTests
{
    private const string Secret = "hunter2";

    private static readonly Gen<string> CommandParameter = Gen.OneOf(
        "archive_command",
        "ARCHIVE_Command",
        "restore_command",
        "recovery_end_command",
        "ssl_passphrase_command"
    );

    private static readonly Gen<string> ParameterSection = Gen.OneOf(
        "parameters",
        "parameters_primary",
        "parameters_replica",
        "recovery_conf"
    );

    private static readonly Gen<string> CommandPath = Gen.OneOf(
        Gen.Select(ParameterSection, CommandParameter, (section, name) => $"postgresql/{section}/{name}"),
        Gen.OneOf(
            "postgresql/callbacks/on_start",
            "postgresql/pre_promote",
            "postgresql/before_stop",
            "postgresql/restore/command",
            "postgresql/restore/option",
            "standby_cluster/restore_command",
            "standby_cluster/archive_cleanup_command"
        )
    );

    private static readonly Gen<string> Command = Gen.Select(
        Gen.OneOf("run ", "KEY=", "/bin/run -p", "cp %p /wal/%f && run --token ", "run 'a ; ", "run https://u:"),
        Gen.String[Gen.Char["a'\" \n\0;|%/@=\ud800"], 0, 6],
        (start, end) => start + Secret + end
    );

    private static readonly Gen<string> OtherPath = Gen.OneOf(
        "ttl",
        "",
        "postgresql",
        "postgresql/parameters",
        "postgresql/callbacks",
        "postgresql/parameters/work_mem",
        "postgresql/parameters/a.b",
        "postgresql/create_replica_methods",
        "postgresql/pg_hba",
        "standby_cluster",
        "standby_cluster/host",
        "slots",
        "slots/s",
        "slots/s/plugin",
        "postgresql/parameters/a\nb"
    );

    private static readonly Gen<string> OtherValue = Gen.OneOf(
        "null",
        "true",
        "30",
        "1e999",
        "\"\"",
        "\"restore\"",
        "\"<masked>\"",
        "[]",
        "{}",
        "[[null,{\"a\":[1]}]]",
        "[\"a password=1\",\"a password=2\"]",
        "{\"password\":7}"
    );

    private static readonly Gen<JsonObject> Document = Gen.Select(
        Gen.Select(OtherPath, OtherValue).Array[0, 4],
        Gen.Select(CommandPath, Command).Array[1, 3],
        Build
    );

    [Fact]
    public void NoCommandIsAppliedOrShown_AndARoundTripChangesNothing() => Fuzz.Check(Document, document =>
        {
            var filtered = CommandSettings.Without(document, CommandSettings.FindAll(document));
            Assert.DoesNotContain(Secret, JsonText.Compact(filtered), StringComparison.Ordinal);
            Assert.Equal(StandbyCluster.FindSection(document) is null, StandbyCluster.FindSection(filtered) is null);
            Assert.NotEmpty(CommandSettings.FindChanged(filtered, document));

            var shown = SecretMask.Apply(document);
            Assert.DoesNotContain(Secret, JsonText.Compact(shown), StringComparison.Ordinal);
            Assert.Null(SecretMask.Restore(shown, document));
            Assert.Equal(JsonText.Compact(document), JsonText.Compact(shown));
            Assert.Empty(CommandSettings.FindChanged(document, shown));
        });

    private static JsonObject Build((string Path, string Json)[] others, (string Path, string Text)[] commands)
    {
        var document = new JsonObject();
        Array.ForEach(others, other => Put(document, other.Path, JsonNode.Parse(other.Json)));
        Array.ForEach(commands, command => Put(document, command.Path, command.Text));
        return document;
    }

    private static void Put(JsonObject section, string path, JsonNode? value)
    {
        var keys = path.Split('/');
        foreach (var key in keys[..^1])
        {
            if (section[key] is not JsonObject)
            {
                section[key] = new JsonObject();
            }

            section = section[key]!.AsObject();
        }

        section[keys[^1]] = value;
    }
}
