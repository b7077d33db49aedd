using HaAgent.Checks;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Doctor;
using HaAgent.Rest.PeerClient;

namespace HaAgent.Doctor;

/// <summary>Tries the connections to each other member, any of which can become the leader.</summary>
internal sealed class ConnectionChecks(CheckContext context, HttpPeerClient peers, LoginProbe logins)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private readonly Upstream? _upstream = context.Status.Upstream;

    public async Task<IEnumerable<Finding>> RunAsync()
    {
        var others = context.Status.LastCluster?.Members.RemoveAll(member => member.Name == context.Status.Name) ?? [];
        var results = await Task.WhenAll(others.Select(CheckMemberAsync).Append(CheckRemotePrimaryAsync()));
        return results.SelectMany(findings => findings);
    }

    private async Task<IEnumerable<Finding>> CheckRemotePrimaryAsync() =>
        _upstream is { Remote: not null } && await logins.TryReplicationAsync(_upstream, isStandby: false) is { } error
            ? [ReportReplication(_upstream, error)]
            : [];

    private async Task<IEnumerable<Finding>> CheckMemberAsync(Member member)
    {
        var loginChecks = CheckLoginsAsync(member);
        var reply = await peers.GetStatusAsync(member, Timeout);
        var findings = await loginChecks;
        if (reply.Failure is not null)
        {
            findings.RemoveAll(finding => finding.Kind == FindingCatalog.PeerUnreachable);
            findings.Add(
                ConnectionFailure.Report(
                    FindingCatalog.PeerUnreachable,
                    $"the REST API of {member.Name} cannot be reached",
                    member.ApiUrl,
                    reply.Text,
                    AdviceCommands.ProbeApi(member.ApiUrl ?? "")
                )
            );
        }
        else if (JsonInput.Parse(reply.Text).GetText("state") != "running")
        {
            // The member key is outdated, and the member itself reports that its server is down.
            findings.Clear();
        }

        return findings.Concat(CheckScheme(member)).Select(finding => finding with { Peer = member.Name.Value });
    }

    private async Task<List<Finding>> CheckLoginsAsync(Member member)
    {
        var mayBeUpstream = !member.Tags.NoFailover || member.Name == _upstream?.Name;
        if (!mayBeUpstream || member is not { IsRunning: true, ConnUrl: { } url })
        {
            return [];
        }

        var (server, isStandby) = (new Upstream(member.Name, url), member.Role == PostgresRole.Replica);
        var rewind = logins.TryRewindAsync(server, isStandby);
        List<Finding> findings = await logins.TryReplicationAsync(server, isStandby) is { } error
            ? [ReportReplication(server, error)]
            : [];
        if (await rewind is { } rewindError && !ConnectionFailure.Classify(rewindError).IsUnreachable)
        {
            findings.Add(
                ConnectionFailure.Report(
                    FindingCatalog.RewindLogin,
                    "pg_rewind could not use its login",
                    $"on {member.Name}",
                    rewindError,
                    GetLoginCommand(server, rewindError)
                )
            );
        }

        return findings;
    }

    private Finding ReportReplication(Upstream server, string error)
    {
        var (name, isUnreachable) = (server.Name, ConnectionFailure.Classify(error).IsUnreachable);
        var (kind, clause) = (IsUpstream: name == _upstream?.Name, isUnreachable) switch
        {
            (true, true) => (FindingCatalog.UpstreamUnreachable, $"the upstream server {name} cannot be reached"),
            (true, false) => (FindingCatalog.ReplicationLogin, $"the replication login to {name} fails"),
            (false, true) => (FindingCatalog.PeerUnreachable, $"PostgreSQL on {name} cannot be reached"),
            (false, false) => (FindingCatalog.FailoverLogin, $"after a failover to {name}, replication would fail"),
        };
        var command =
            isUnreachable || server.Remote is not null
                ? AdviceCommands.ProbeServer(server.ConnUrl)
                : GetLoginCommand(server, error);
        return ConnectionFailure.Report(kind, clause, server.ConnUrl, error, command);
    }

    private string GetLoginCommand(Upstream server, string error) =>
        new AdviceCommands(context.Status.Scope, server.Name).Query(
            error.Contains("pg_hba.conf", StringComparison.Ordinal)
                ? ServerAccessChecks.ShowRules
                : "SELECT rolname, rolcanlogin, rolreplication, rolconnlimit, rolvaliduntil FROM pg_roles"
        );

    private IEnumerable<Finding> CheckScheme(Member member)
    {
        if (
            context.Options.Ctl is { Authentication: not null } ctl
            && Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url)
            && !ctl.MaySendCredentialsTo(url)
        )
        {
            yield return FindingCatalog.PeerNoTls.Warning(
                $"{member.Name} does not use TLS, so it is not sent the REST password that failsafe mode needs",
                member.ApiUrl,
                $"Set restapi.certfile on {member.Name}, and reload it.",
                new AdviceCommands(context.Status.Scope, member.Name).Reload()
            );
        }
    }
}
