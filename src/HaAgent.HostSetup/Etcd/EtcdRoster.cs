using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Etcd;

/// <summary>A reading of etcd's members, and the changes that it rules out.</summary>
internal sealed record EtcdRoster(EtcdPeer[] Members)
{
    /// <summary>An earlier version of 3.5 can bring back removed members when 3.6 joins.</summary>
    private static readonly Version OldestBeside36 = new(3, 5, 26);

    public EtcdPeer[] Voters => Array.FindAll(Members, peer => !peer.IsLearner);

    /// <summary>etcd allows one learner.</summary>
    public EtcdPeer? Learner => Array.Find(Members, peer => peer.IsLearner);

    public EtcdPeer? Find(string address) => Array.Find(Members, peer => peer.Address == address);

    /// <summary>Returns whether the voters that are up still have a quorum after the loss of any one.</summary>
    public bool ToleratesLoss => Voters.Count(voter => voter.IsUp) - 1 > Voters.Length / 2;

    /// <param name="address">The host whose own member may be down.</param>
    /// <exception cref="SetupException">Another member is down.</exception>
    public void RequireOthersUp(string address)
    {
        if (Array.Find(Members, peer => !peer.IsUp && peer.Address != address) is { } down)
        {
            throw new SetupException(
                $"etcd on {down} does not respond. Start it, or complete its 'haagent join'. "
                    + "If that host is lost, first remove it with 'haagent remove-host NAME --switched-off'."
            );
        }
    }

    /// <exception cref="SetupException">A member of this version cannot join.</exception>
    public void RequireCompatible(Version own)
    {
        var oldest = Members.Min(peer => peer.Version) ?? own;
        var isNeighbor = own.Major == oldest.Major && own.Minor - oldest.Minor is 0 or 1;
        if (!isNeighbor || (own.Minor == 6 && oldest < OldestBeside36))
        {
            throw new SetupException(
                $"etcd {own} on this host cannot join the cluster's etcd {oldest}. "
                    + $"Install etcd {oldest.ToString(2)}, or join with --no-etcd."
            );
        }
    }

    /// <summary>Returns the voters after the removal of a member. The only voter is replaced by the learner.</summary>
    /// <exception cref="SetupException">They would have no quorum.</exception>
    public EtcdPeer[] GetVotersWithout(EtcdPeer removed)
    {
        var remaining = Array.FindAll(Voters.Length == 1 && !removed.IsLearner ? Members : Voters, peer =>
            peer.Id != removed.Id
        );
        if (remaining.Count(peer => peer.IsUp) > remaining.Length / 2)
        {
            return remaining;
        }

        var down = string.Join(" and ", remaining.Where(peer => !peer.IsUp));
        throw new SetupException(
            remaining.Length == 0
                ? $"{removed} runs the only etcd. Join a host with etcd first."
                : $"etcd would lose its quorum, because it is down on {down}. Start it there, or remove that host first."
        );
    }
}

/// <summary>A member of etcd.</summary>
/// <param name="Name">Empty until the member has started.</param>
/// <param name="ClientUrl">Null until the member has started.</param>
internal sealed record EtcdPeer(ulong Id, string Name, Uri PeerUrl, Uri? ClientUrl, bool IsLearner)
{
    /// <summary>Null if the member has not answered, or knows no leader.</summary>
    public Version? Version { get; init; }

    public bool IsLeader { get; init; }

    public bool IsUp => Version is not null;

    public string Address => PeerUrl.DnsSafeHost;

    public override string ToString() => Name.Length > 0 ? Name : Address;
}
