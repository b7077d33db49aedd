using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.HostSetup.Clusters;

/// <summary>The hosts, etcd's members and the agents' keys, as read at one time.</summary>
internal sealed record ClusterReading(HostRecord[] Hosts, EtcdRoster Roster, ClusterState State)
{
    public const string StrictKey = "synchronous_mode_strict";

    public HostRecord[] DataHosts => Array.FindAll(Hosts, host => host.HasData);

    /// <summary>The primary and the standbys that stream.</summary>
    public string[] Copies =>
        [
            .. State
                .Members.Where(member => member.IsStreaming || member.Name == Primary)
                .Select(member => member.Name.Value),
        ];

    /// <summary>The leader, if it runs as a primary.</summary>
    public NodeName Primary => State.LeaderMember is { IsRunningAsLeader: true } leader ? leader.Name : NodeName.None;

    public bool IsStrict => ValueParsers.ParseBool(GetSetting(StrictKey)) == true;

    public bool IsSynchronous => GetSetting("synchronous_mode") is { } mode && ValueParsers.ParseBool(mode) != false;

    public bool Includes(HostState host) => Array.Exists(Hosts, record => record.Id == host.Id);

    /// <summary>Returns a setting of the dynamic configuration, or null if it has no value.</summary>
    public string? GetSetting(string key) => ValueParsers.GetText(State.Config?.Parse()?[key]);

    /// <exception cref="SetupException">The cluster is paused or abandoned, or an operation is running.</exception>
    public void RequireIdle(HostState host)
    {
        if (State.IsAbandoned)
        {
            throw new SetupException(
                "A recovery has replaced this host's etcd. Run 'haagent join TOKEN --set-data-aside' with a token from the survivor."
            );
        }

        if (ValueParsers.ParseBool(GetSetting("pause")) == true)
        {
            throw new SetupException("The cluster is paused. Run 'haagentctl resume' first.");
        }

        // An interrupted removal may have left its own drain or forget running.
        var isResumed =
            host.Stage == HostStage.Removing
            && State.Operations.Last?.Request.Kind is OperationKind.Drain or OperationKind.Forget;
        if (State.Operations.Last is { IsOpen: true } && !isResumed)
        {
            throw new SetupException(
                "An operation is in progress. Follow it with 'haagentctl operation status --wait'."
            );
        }
    }

    /// <exception cref="SetupException">The host was removed.</exception>
    public void RequireIncluded(HostState host)
    {
        if (!Includes(host))
        {
            throw new SetupException(
                $"{host.Name} is no longer a host of {host.Cluster.Name}. To add it again, run 'haagent join TOKEN --set-data-aside'. "
                    + $"To erase its secrets, run 'haagent remove-host {host.Name}'."
            );
        }
    }

    /// <summary>Says which loss the cluster survives in this state.</summary>
    public string DescribeProtection()
    {
        var voters = Roster.Voters;
        if (Copies.Length < 2)
        {
            var effect = IsStrict ? "Commits wait until a standby streams." : $"Commits exist on {Primary} only.";
            return voters.Length == 2 ? $"{effect} {EtcdMembership.DescribeTwoVoters(voters)}" : effect;
        }

        if (!Roster.ToleratesLoss)
        {
            return voters switch
            {
                [var only] => $"Until etcd has a third host, the loss of {only} needs a manual recovery.",
                [_, _] => EtcdMembership.DescribeTwoVoters(voters),
                _ =>
                    $"etcd is down on {string.Join(" and ", voters.Where(voter => !voter.IsUp))}, so the loss of another host stops writes.",
            };
        }

        return (IsSynchronous, IsStrict, Copies.Length) switch
        {
            (false, _, _) => "Any one host may fail, but synchronous_mode is off, so the latest commits can be lost.",
            (_, true, 2) => "No commit is lost with any one host, but writes stop while either data member is down.",
            (_, true, _) => "Any one host may fail, and each commit waits for a second host.",
            _ => "Any one host may fail, but commits exist on one host only while no standby is up.",
        };
    }
}
