using System.Text.Json.Nodes;
using HaAgent.Model.Diagnosis;

namespace HaAgent.Model.Tests.Diagnosis;

public class SecretRedactorTests
{
    [Theory]
    [InlineData("""{"restapi": {"auth": "admin:hunter2"}}""")]
    [InlineData("""{"restapi": {"http_extra_headers": {"name": "hunter2"}}}""")]
    [InlineData("""{"consul": {"url": "https://user:hunter2@consul:8501"}}""")]
    [InlineData("""{"etcd3": {"hosts": ["https://user:a/hunter2@etcd:2379"]}}""")]
    [InlineData("""{"bootstrap": {"post_init": "/bin/setup hunter2"}}""")]
    [InlineData("""{"bootstrap": {"restore": {"repo1-s3-id": "hunter2"}}}""")]
    [InlineData("""{"bootstrap": {"dcs": {"postgresql": {"callbacks": {"on_start": "notify -p hunter2"}}}}}""")]
    [InlineData("""{"postgresql": {"parameters": {"app.license": "hunter2"}}}""")]
    [InlineData("""{"postgresql": {"parameters": {"archive_command": "KEY=hunter2 wal-g wal-push %p"}}}""")]
    [InlineData("""{"postgresql": {"recovery_conf": {"primary_conninfo": "host=a password='hunter2'"}}}""")]
    [InlineData("""{"haagent": {"webhooks": [{"url": "https://chat.example/hooks/hunter2"}]}}""")]
    [InlineData("""{"haagent": {"pgbouncer": {"authentication": {"password": "hunter2"}}}}""")]
    [InlineData("""{"haagent": {"a_future_setting": "hunter2"}}""")]
    public void MasksASecret_AndThenRemovesItFromText(string json)
    {
        var redactor = new SecretRedactor();

        Assert.DoesNotContain(
            "hunter2",
            redactor.MaskConfiguration(Parse(json)).ToJsonString(),
            StringComparison.Ordinal
        );
        Assert.Equal("invalid argument <masked>.", redactor.RedactText("invalid argument hunter2."));
    }

    [Fact]
    public void KeepsHarmlessSettings()
    {
        var configuration = Parse(
            """
            {"scope": "demo", "ttl": 30, "restapi": {"listen": "10.0.0.1:8008", "certfile": "/etc/tls/a.crt"},
             "postgresql": {"use_pg_rewind": true, "pg_hba": ["host all all 10.0.0.0/8 scram-sha-256"],
               "parameters": {"wal_level": "logical", "auto_explain.log_min_duration": "5s",
                              "archive_command": "cp %p /wal/%f"}}}
            """
        );

        Assert.True(JsonNode.DeepEquals(configuration, new SecretRedactor().MaskConfiguration(configuration)));
    }

    [Theory]
    [InlineData("psql: PGPASSWORD=hunter2 failed")]
    [InlineData("> Authorization: Basic hunter2")]
    [InlineData("using bearer hunter2")]
    [InlineData("""{"api_key": "hunter2"}""")]
    [InlineData("ALTER ROLE a PASSWORD 'hunter2'")]
    [InlineData("ttl changed from 30 to 20, app.license removed (was \"hunter2\")")]
    [InlineData("Changed app.license from 'hunter2' to 'renewed'")]
    [InlineData("tool --password hunter2")]
    [InlineData("POST https://chat.example/hooks/hunter2 failed")]
    [InlineData("postgres://a:hunter2@b/c")]
    public void RemovesAnUnknownSecret_ByItsForm(string text)
    {
        // This password must not remove the label by which the other secret is recognized.
        var redactor = new SecretRedactor();
        redactor.MaskConfiguration(Parse("""{"password": "password"}"""));

        Assert.DoesNotContain("hunter2", redactor.RedactText(text), StringComparison.Ordinal);
    }

    [Fact]
    public void CopiesTheLogOnlyAFewTimes_WhenShortPasswordOccursInEveryLine()
    {
        var redactor = new SecretRedactor();
        redactor.MaskConfiguration(Parse("""{"password": "postgres"}"""));
        var log = string.Concat(Enumerable.Repeat("postgres runs postgresql\n", 5000));

        var allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
        var redacted = redactor.RedactText(log);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocatedBefore, 0, 100L * log.Length);
        Assert.Equal(log.Replace("postgres ", "<masked> ", StringComparison.Ordinal), redacted);
    }

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();
}
