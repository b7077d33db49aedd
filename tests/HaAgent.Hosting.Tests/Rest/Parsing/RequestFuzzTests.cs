using System.Text.Json;
using CsCheck;
using HaAgent.Core.State.Requests;
using HaAgent.Dcs.Records;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Parsing;

/// <summary>
/// Tests generated REST requests. An accepted request must produce a DCS record that every member can read and act on.
/// </summary>
public class RequestFuzzTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 21, 3, 0, 0, TimeSpan.Zero);

    private static readonly Gen<string> Time = Gen.OneOf(
        HostileInput.OneOfQuoted("2099-01-01T03:00Z"),
        HostileInput.Date.Select(HostileInput.Quote)
    );

    private static readonly Gen<string> Switchover = HostileInput.Object(
        ("leader", HostileInput.OneOfQuoted("a")),
        ("candidate", HostileInput.Name),
        ("scheduled_at", Time),
        ("allow_slot_loss", Gen.Const("true")),
        ("allow_data_loss", Gen.Const("true"))
    );

    private static readonly Gen<string> Restart = HostileInput.Object(
        ("schedule", Time),
        ("role", HostileInput.OneOfQuoted("replica")),
        ("postgres_version", HostileInput.OneOfQuoted("17.1", "9.6.24")),
        ("timeout", HostileInput.OneOf("10", "\"5min\"", "604800", "2147483647")),
        ("restart_pending", HostileInput.Value)
    );

    [Fact]
    public void AcceptedSwitchoverIsStoredAsRequested() => Fuzz.Check(Switchover, text =>
        {
            if (
                TryParse(text) is not { } body
                || UnlessRefused(() => SwitchoverRequestParser.Parse(isFailover: false, body, isPaused: false, Now))
                    is not OperatorRequest.Switchover request
            )
            {
                return;
            }

            var (leader, candidate, at, _, _) = request;
            var node = new NodeWithRecords("a").Put("failover", FailoverRecord.Write(leader, candidate, at));
            node.RunUntilStable();

            Assert.Empty(node.Cluster.Unreadable);
            var hasTime =
                body.TryGetProperty("scheduled_at", out var time)
                && time.GetRawText() is not ("null" or "false" or "0" or "\"\"" or "[]" or "{}");
            Assert.Equal(hasTime, node.Cluster.Failover.IsScheduled);
        });

    [Fact]
    public void AcceptedRestartHasValidRecordAndTimeout() => Fuzz.Check(Restart, text =>
        {
            if (
                TryParse(text) is not { } body
                || UnlessRefused(() => RestartRequestParser.Parse(body, isPaused: false, Now))
                    is not OperatorRequest.ScheduleRestart
                    (var plan)
            )
            {
                return;
            }

            var record = MemberRecord.Write(
                new()
                {
                    ConnUrl = "postgres://a:5432/postgres",
                    ApiUrl = "http://a:8008/patroni",
                    State = PostgresState.Running,
                    Role = PostgresRole.Replica,
                    ScheduledRestart = plan,
                }
            );

            Assert.Empty(ClusterStateParser.Parse([new("members/a", record, 1, 1, LeaseId.FromNumber(1))]).Unreadable);
            Assert.True(ScheduleRange.Contains(plan.At));
            new CancellationTokenSource(plan.Timeout ?? TimeSpan.Zero).Dispose();
        });

    [Fact]
    public void HealthCheckHandlesAnyQuery()
    {
        var parameter = Gen.Select(
            HostileInput.OneOf("lag=", "mode=", "replication_state=", "tag_dc=", "tag_", "tag_%ED%A0%80=", "tag_%FF="),
            HostileInput.Text,
            HostileInput.OneOf("", "", "MB", "=1"),
            (name, value, unit) => name + Uri.EscapeDataString(value) + unit
        );
        var status = NodeStatusBuilder
            .Replica(TimeProvider.System)
            .WithSettings(settings => settings with { Tags = TagsReader.Read(new() { ["dc"] = "a" }) });
        var nodeState = new ReportedNodeState(status, status.Cluster);
        Fuzz.Check(parameter.Array[1, 3], parameters =>
        {
            var target = RequestTarget.Parse($"/replica?{string.Join('&', parameters)}");

            Assert.True(HealthRules.GetStatusCode(nodeState, status.PublishedAt, target) is 200 or 503);
            _ = HealthRules.IsReady(nodeState, status.PublishedAt, target);
        });
    }

    private static OperatorRequest? UnlessRefused(Func<OperatorRequest> parse)
    {
        try
        {
            return parse();
        }
        catch (RequestRefusedException)
        {
            return null;
        }
    }

    private static JsonElement? TryParse(string text) => JsonInput.TryParse(text, out var body, out _) ? body : null;
}
