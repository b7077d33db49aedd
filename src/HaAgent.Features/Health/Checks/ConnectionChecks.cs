using System.Net.Sockets;
using HaAgent.Configuration.Tls;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Health.Server;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Checks;

/// <summary>Tries the connections to each other member, any of which can become the leader.</summary>
internal sealed class ConnectionChecks(CheckContext context, HttpPeerClient peers, LoginProbe logins)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(2);

    private readonly Upstream? _upstream = context.Status.Upstream;

    public async Task<IEnumerable<Finding>> RunAsync()
    {
        var others = context.Status.LastCluster?.Members.RemoveAll(member => member.Name == context.Status.Name) ?? [];
        var results = await Task.WhenAll(
            others
                .OrderByDescending(member => member.Name == _upstream?.Name)
                .Select(CheckMemberAsync)
                .Concat(FindLostMembers().Select(CheckHostAsync))
                .Append(CheckRemotePrimaryAsync())
        );
        return results.SelectMany(findings => findings);
    }

    /// <summary>
    /// Returns the members without a key that the cluster still expects, or whose services are missed.
    /// </summary>
    private IEnumerable<Member> FindLostMembers()
    {
        var status = context.Status;
        var cluster = context.Status.LastCluster ?? ClusterState.Empty;
        var expected = new ClusterSurvey(status.Scope, cluster, status.Settings, []).FindMissingMembers();
        return from member in context.KnownMembers
            where cluster.FindMember(member.Name) is null
            let host = SqlAddress.FromConnUrl(member.ConnUrl)?.Host
            where
                expected.Intersect([member.Name.Value, member.Name.ToSlotName()]).Any()
                || context.Faults.Any(fault => fault.Host is not null && fault.Host == host)
            select member;
    }

    /// <summary>Reports a host that neither accepts nor refuses a connection to its agent or to its server.</summary>
    private static async Task<IEnumerable<Finding>> CheckHostAsync(Member member)
    {
        if ((await Task.WhenAll(IsUnansweredAsync(member.ApiUrl), IsUnansweredAsync(member.ConnUrl))).Contains(false))
        {
            return [];
        }

        var finding = FindingCatalog.HostDown.Warning(
            $"the host of {member.Name} is down or cut off",
            "neither its agent's port nor PostgreSQL's responds",
            "Start the host, or repair its network. If it is lost for good, replace the member.",
            command: null
        );

        return [finding with { Member = member.Name.Value }];
    }

    private static async Task<bool> IsUnansweredAsync(string? address) =>
        await ConnectAsync(address) is SocketError.TimedOut or SocketError.HostUnreachable;

    private static async Task<SocketError> ConnectAsync(string? address) =>
        Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Port > 0
            ? await TcpProbe.ConnectAsync(url.IdnHost, url.Port, HostTimeout, CancellationToken.None)
            : SocketError.InvalidArgument;

    /// <summary>A request to an overloaded server times out too, but that server still accepts connections.</summary>
    private static async Task<Finding> ReportUnreachableAsync(
        FindingKind kind,
        string subject,
        string? url,
        string error
    )
    {
        var failure = ConnectionFailure.Classify(error);
        if (failure == ConnectionFailure.TimedOut && await ConnectAsync(url) == SocketError.Success)
        {
            failure = ConnectionFailure.Slow;
        }

        return failure.Report(kind, $"{subject} cannot be reached", url, command: null).WithDetail(error);
    }

    private async Task<IEnumerable<Finding>> CheckRemotePrimaryAsync() =>
        _upstream is { Remote: not null } && await logins.TryReplicationAsync(_upstream, isStandby: false) is { } error
            ? [await ReportReplicationAsync(_upstream, error.Text)]
            : [];

    private async Task<IEnumerable<Finding>> CheckMemberAsync(Member member)
    {
        var loginChecks = CheckLoginsAsync(member);
        var reply = await peers.GetStatusAsync(member, Timeout);
        var host = reply.Failure is null ? Task.FromResult(Enumerable.Empty<Finding>()) : CheckHostAsync(member);
        var apiFault = reply.Failure is null
            ? null
            : await ReportUnreachableAsync(
                FindingCatalog.PeerUnreachable,
                $"the REST API of {member.Name}",
                member.ApiUrl,
                reply.Text
            );
        var findings = await loginChecks;
        if (apiFault is not null)
        {
            // One unreachable member is one finding, even if its server cannot be reached either.
            findings.RemoveAll(finding => finding.Kind == FindingCatalog.PeerUnreachable);
            findings.Add(apiFault);
        }
        else if (JsonInput.Parse(reply.Text).GetText("state") != "running")
        {
            // The member key is outdated, and the member itself reports that its server is down.
            findings.Clear();
        }

        return findings
            .Concat(CheckScheme(member))
            .Concat(apiFault is null ? await CheckKeyAsync(member) : [])
            .Select(finding => finding with { Peer = member.Name.Value })
            .Concat(await host);
    }

    private async Task<List<Finding>> CheckLoginsAsync(Member member)
    {
        var mayBeUpstream = !member.Tags.NoFailover || member.Name == _upstream?.Name;

        // The bootstrap creates the roles after it has started the server.
        var isBootstrapping = context.Status.LastCluster?.Initialize == "";
        var url = member.IsRunning ? member.ConnUrl : null;
        if (!mayBeUpstream || isBootstrapping || url is null)
        {
            return [];
        }

        var server = new Upstream(member.Name, url);
        var isStandby = member.Role == PostgresRole.Replica;
        var isUndecided = false;
        var rewind = logins.TryRewindAsync(server, isStandby, () => isUndecided = true);
        List<Finding> findings = await logins.TryReplicationAsync(server, isStandby, () => isUndecided = true)
            is { } error
            ? [await ReportReplicationAsync(server, error.Text)]
            : [];

        // The replication login has already shown whether the server is unreachable.
        if ((await rewind)?.Text is { } rewindError && !ConnectionFailure.Classify(rewindError).IsUnreachable)
        {
            findings.Add(
                ConnectionFailure.Report(
                    FindingCatalog.RewindLogin,
                    "pg_rewind could not use its login",
                    $"on {member.Name}",
                    rewindError,
                    command: null
                )
            );
        }

        FindingKind[] rejections = [FindingCatalog.ReplicationLogin, FindingCatalog.RewindLogin];
        return context.KeepEarlier(findings, old =>
            isUndecided && old.Peer == member.Name.Value && rejections.Contains(old.Kind)
        );
    }

    private async Task<Finding> ReportReplicationAsync(Upstream server, string error)
    {
        var name = server.Name;
        var isUpstream = name == _upstream?.Name;
        if (!ConnectionFailure.Classify(error).IsUnreachable)
        {
            // The cause names no server, so that one wrong password is one problem.
            const string Clause = "the replication login fails";
            var place = isUpstream ? $"on {name}" : $"on {name}, where it is also needed after a failover";
            return ConnectionFailure.Report(FindingCatalog.ReplicationLogin, Clause, place, error, command: null);
        }

        var kind = isUpstream ? FindingCatalog.UpstreamUnreachable : FindingCatalog.PeerUnreachable;
        var subject = isUpstream ? $"the upstream server {name}" : $"PostgreSQL on {name}";
        return await ReportUnreachableAsync(kind, subject, server.ConnUrl, error);
    }

    private async Task<IEnumerable<Finding>> CheckKeyAsync(Member member)
    {
        var isPinned =
            context.Options.Ctl is { Authentication: not null } ctl
            && !MemberTls.DoesAgentVerify(ctl)
            && member.TlsKey is { Length: > 0 };
        var isOtherKey = isPinned ? await peers.HasUnpinnedKeyAsync(member, Timeout) : false;
        var finding = FindingCatalog.PeerUnreachable.Warning(
            $"the server at the address of {member.Name} has another TLS key than that member, so failsafe mode and the transfer of WAL cannot reach it",
            member.ApiUrl,
            "If that server is your proxy, put its CA into ctl.cacert, remove ctl.insecure, and reload this member.",
            command: null
        );
        if (isOtherKey is not null)
        {
            return isOtherKey.Value ? [finding] : [];
        }

        var gap = FindingCatalog.NotChecked.Unknown(
            $"the TLS key of {member.Name} could not be checked",
            "the request got no response",
            "If this lasts, check the network and the load of that member.",
            command: null
        );
        return [gap, .. context.Earlier.Where(old => old.Cause == finding.Cause)];
    }

    private IEnumerable<Finding> CheckScheme(Member member)
    {
        if (
            context.Options.Ctl is { Authentication: not null } ctl
            && Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url)
            && !ctl.MaySendCredentialsTo(url)
        )
        {
            yield return FindingCatalog.PeerUnreachable.Warning(
                $"{member.Name} does not use TLS, so it is not sent the REST password that failsafe mode needs",
                member.ApiUrl,
                $"Set restapi.certfile on {member.Name}, and reload it.",
                command: null
            );
        }
    }
}
