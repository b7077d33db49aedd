using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class MaskingTests
{
    private const string Secret = "hunter2";

    private const string Stored = """
        {"ttl":30,
         "standby_cluster":{"restore_command":"sshpass -p hunter2 scp backup:/wal/%f %p"},
         "postgresql":{
          "callbacks":{"on_start":"/bin/notify hunter2","on_stop":"/bin/notify"},
          "barman":{"command":"/bin/restore","api":"hunter2"},
          "pg_hba":["local all all peer","host all all all ldap ldapserver=l ldapbindpasswd=hunter2"],
          "recovery_conf":{"primary_conninfo":"host=a password = 'hunter2'"},
          "parameters":{
           "archive_command":"AWS_SECRET_ACCESS_KEY=hunter2 wal-g wal-push %p",
           "app.license":"hunter2",
           "app.jwt_secret":"hunter2",
           "app.upstream":"https://user:hunter2@example.org/",
           "archive_cleanup_command":"pg_archivecleanup /wal %r",
           "password_encryption":"scram-sha-256"}}}
        """;

    [Theory]
    [InlineData("", "")]
    [InlineData("", SecuredApi.PasswordHeader)]
    [InlineData("allowlist: [127.0.0.1]", "")]
    [InlineData(SecuredApi.Password, "")]
    [InlineData(SecuredApi.Password, "Authorization: Basic YTpi\r\n")]
    public async Task HidesSecrets_WhenTheReaderIsNotAuthenticated(string restapi, string headers)
    {
        await using var api = await StartAsync(restapi);
        var response = await api.SendRawAsync($"GET /config HTTP/1.0\r\n{headers}\r\n");
        Assert.Equal(200, response.Code);
        Assert.DoesNotContain(Secret, response.Body, StringComparison.Ordinal);
        foreach (var plain in (string[])["pg_archivecleanup /wal %r", "scram-sha-256", "ldapserver=l", "/bin/restore"])
        {
            Assert.Contains(plain, response.Body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task ShowsTheStoredDocument_WhenTheReaderHasThePassword()
    {
        await using var api = await StartAsync(SecuredApi.Password);
        var response = await api.SendRawAsync($"GET /config HTTP/1.0\r\n{SecuredApi.PasswordHeader}\r\n");
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored), JsonNode.Parse(response.Body)), response.Body);
    }

    [Theory]
    [InlineData("PUT")]
    [InlineData("PATCH")]
    public async Task KeepsSecrets_WhenAMaskedDocumentIsSentBack(string method)
    {
        await using var api = await StartAsync();
        var shown = JsonNode.Parse((await api.SendAsync("GET", "/config")).Body)!;
        var response = await api.SendBodyAsync(method, "/config", Edit(shown).ToJsonString());
        Assert.Equal(200, response.Code);
        Assert.DoesNotContain(Secret, response.Body, StringComparison.Ordinal);
        var written = Assert.Single(api.Dcs.Writes).Value;
        Assert.True(JsonNode.DeepEquals(Edit(JsonNode.Parse(Stored)!), JsonNode.Parse(written)), written);

        static JsonNode Edit(JsonNode document)
        {
            document["ttl"] = 40;
            document["postgresql"]!["pg_hba"]!.AsArray().Insert(0, (JsonNode)"host all all ::1/128 reject");
            return document;
        }
    }

    [Theory]
    [InlineData("""{"postgresql":{"parameters":{"archive_command":"<masked> && true"}}}""")]
    [InlineData("""{"postgresql":{"before_stop":"<masked>"}}""")]
    public async Task RejectsMaskPlaceholder_WhenItMatchesNoStoredValue(string patch)
    {
        await using var api = await StartAsync();
        Assert.Equal(400, (await api.SendBodyAsync("PATCH", "/config", patch)).Code);
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task HidesSecretsInPendingRestarts()
    {
        const string Raw = """
            {"pending_restart_reason":{"primary_conninfo":{"old_value":"password=hunter2","new_value":""},
             "max_connections":{"old_value":"100","new_value":"200"}}}
            """;
        var status = NodeStatusBuilder
            .Primary(TestApiServer.Clock)
            .WithCluster(cluster =>
                cluster with
                {
                    Members = [new Member { Name = NodeStatusBuilder.Other, Raw = Raw }],
                }
            );
        await using var api = await SecuredApi.StartAsync(
            status: status with
            {
                PendingRestart = [new("app.token", Secret, Secret), new("max_connections", "100", "200")],
                Problem = "the restore failed: cannot open https://user:hunter2@example.org/",
            }
        );
        foreach (var target in (string[])["/primary", "/cluster"])
        {
            var body = (await api.SendAsync("GET", target)).Body;
            Assert.DoesNotContain(Secret, body, StringComparison.Ordinal);
            Assert.Contains("""{"old_value": "100", "new_value": "200"}""", body, StringComparison.Ordinal);
        }
    }

    private static async Task<TestApiServer> StartAsync(string restapi = "")
    {
        var api = await SecuredApi.StartAsync(restapi);
        api.Dcs.SetConfig(Stored);
        return api;
    }
}
