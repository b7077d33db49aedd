using Etcdserverpb;
using Grpc.Core;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Etcd;

/// <summary>Plans the changes of etcd's members.</summary>
/// <remarks>
/// Two voters stop if either one is lost, so the second of two hosts is a learner. etcd allows only one learner, and
/// cannot demote a voter. A third host therefore promotes the second before it can add itself.
/// </remarks>
internal sealed class EtcdMembership(EtcdAdmin etcd, EtcdRoster roster, SetupPlan plan)
{
    private static readonly TimeSpan PromotionTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Says what two voters mean, and how to end that state.</summary>
    public static string DescribeTwoVoters(IEnumerable<object> voters) =>
        $"etcd has two voters, so the loss of either {string.Join(" or ", voters)} stops writes. "
        + "To end that, join a third host, or run 'haagent join' on the one that is not the primary.";

    /// <summary>Makes this host a member, or repairs its member. One of two voters becomes a learner.</summary>
    /// <exception cref="SetupException">Another member is down, or the versions do not fit.</exception>
    public async Task PlanJoinAsync(EtcdService self)
    {
        var own = roster.Find(self.Address);
        var others = roster.Members.Where(peer => peer != own).ToList();
        var hasLostData = own is { Name.Length: > 0 } && !EtcdService.HasData;
        var isOneOfTwoVoters = roster.Voters.Length == 2 && others.Count == 1;
        var isAdded = own is null || hasLostData || isOneOfTwoVoters;
        if (isAdded)
        {
            roster.RequireOthersUp(self.Address);
            roster.RequireCompatible(await EtcdService.ReadVersionAsync());

            // A member that has lost its data must not vote again under its old ID.
            plan.Add(own is null ? "Stop the unused etcd." : "Remove this host from etcd, to add it again.", () =>
                LeaveAsync(own)
            );
        }

        if (isAdded && others.Find(peer => peer.IsLearner) is { } second)
        {
            plan.Add(
                $"Make {second} a voter of etcd. Until this host is one too, the loss of either voter stops writes. "
                    + "If this command is interrupted, run it again.",
                () => PromoteAsync(second.Address)
            );
        }

        if (isAdded || own!.IsLearner)
        {
            plan.Add("Start etcd as a learner.", () =>
                RemoveLearnerOnFailureAsync(self, () => StartLearnerAsync(self))
            );
        }
        else if (!own.IsUp)
        {
            var advice = $"If its data is damaged, stop it, move {EtcdService.DataDirectory} away, and run this again.";
            plan.Add($"Start etcd. {advice}", () => self.StartAsync(etcd));
        }

        if (others.Count > 1 && (isAdded || own!.IsLearner))
        {
            plan.Add("Make this host a voter of etcd.", () =>
                RemoveLearnerOnFailureAsync(self, () => PromoteAsync(self.Address))
            );
        }
    }

    /// <summary>Warns about the remaining voters, and returns the step that removes a host's member.</summary>
    /// <exception cref="SetupException">etcd would lose its quorum.</exception>
    public Func<Task> PrepareRemoval(EtcdPeer member)
    {
        var remaining = roster.GetVotersWithout(member);
        if (remaining.Length == 2)
        {
            plan.Warn($"Afterward, {DescribeTwoVoters(remaining)}");
        }

        return async () =>
        {
            if (remaining is [{ IsLearner: true } successor])
            {
                Console.WriteLine($"      {successor} becomes a voter first. If this is interrupted, run it again.");
                await PromoteAsync(successor.Address);
            }

            await RemoveAsync(member);
        };
    }

    /// <summary>Restarts this host's member, without an election if another voter can lead.</summary>
    public async Task RestartAsync(EtcdService self)
    {
        await MoveLeadershipAsync(self.Address);

        // systemd completes a restart even if this process is killed.
        await HostShell.SystemctlAsync("restart", "etcd");
        await self.StartAsync(etcd);
    }

    private async Task LeaveAsync(EtcdPeer? own)
    {
        // A running member must vote for its own removal if there are only two.
        if (own is { IsUp: true })
        {
            await RemoveAsync(own);
        }

        await EtcdService.SetAsideAsync();
        if (own is { IsUp: false })
        {
            await RemoveAsync(own);
        }
    }

    private async Task StartLearnerAsync(EtcdService self)
    {
        // etcd refuses this as unavailable until its voters have been connected for five seconds.
        var request = new MemberAddRequest { PeerURLs = { $"https://{self.PeerUrl.Authority}" }, IsLearner = true };
        if ((await etcd.SurveyAsync()).Find(self.Address) is null)
        {
            await etcd.CallAsync(
                (invoker, options) => new Cluster.ClusterClient(invoker).MemberAddAsync(request, options).ResponseAsync,
                harmless: "already exists"
            );
        }

        var members = (await etcd.SurveyAsync()).Members;
        EtcdService.SetPeers(
            members.Select(peer => (peer.Address == self.Address ? self.Name : $"{peer}", peer.PeerUrl))
        );
        await self.StartAsync(etcd);
        self.ForgetPeers();
    }

    /// <summary>A learner that has failed would keep any other host from joining.</summary>
    private async Task RemoveLearnerOnFailureAsync(EtcdService self, Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (SetupException e)
        {
            var current = await etcd.SurveyAsync();
            if (current.Find(self.Address) is { IsLearner: true } learner)
            {
                await LeaveAsync(learner);
            }

            throw current.Voters.Length == 2
                ? new SetupException($"{e.Message}\n{DescribeTwoVoters(current.Voters)}")
                : e;
        }
    }

    /// <summary>Only etcd's leader can promote a learner, and only one that has caught up.</summary>
    private Task PromoteAsync(string address) =>
        Waiting.UntilAsync(
            async () =>
            {
                var current = await etcd.SurveyAsync();
                var member = current.Find(address)
                    ?? throw new SetupException($"{address} has been removed from etcd.");
                if (!member.IsLearner)
                {
                    return null;
                }

                var request = new MemberPromoteRequest { ID = member.Id };
                var problem = member.IsUp
                    ? await TryLeaderAsync(current, (invoker, options) =>
                        new Cluster.ClusterClient(invoker).MemberPromoteAsync(request, options).ResponseAsync
                    )
                    : "it does not respond";
                return problem is null ? null : $"etcd on {member} cannot become a voter: {problem}.";
            },
            PromotionTimeout
        );

    private async Task RemoveAsync(EtcdPeer member)
    {
        await MoveLeadershipAsync(member.Address);
        var request = new MemberRemoveRequest { ID = member.Id };
        await etcd.CallAsync(
            (invoker, options) => new Cluster.ClusterClient(invoker).MemberRemoveAsync(request, options).ResponseAsync,
            harmless: "member not found"
        );
        await etcd.SurveyAsync();
    }

    /// <summary>If the transfer fails, the remaining members hold an election, which takes about a second.</summary>
    private async Task MoveLeadershipAsync(string address)
    {
        var current = await etcd.SurveyAsync();
        var successor = Array.Find(current.Voters, voter => voter.IsUp && voter.Address != address);
        if (current.Find(address) is { IsLeader: true } && successor is not null)
        {
            var request = new MoveLeaderRequest { TargetID = successor.Id };
            await TryLeaderAsync(current, (invoker, options) =>
                new Maintenance.MaintenanceClient(invoker).MoveLeaderAsync(request, options).ResponseAsync
            );
        }
    }

    /// <returns>The problem, or null if the call has succeeded.</returns>
    private async Task<string?> TryLeaderAsync<T>(EtcdRoster current, Func<CallInvoker, CallOptions, Task<T>> call)
    {
        if (Array.Find(current.Members, peer => peer.IsLeader)?.ClientUrl is not { } leader)
        {
            return "there is no leader";
        }

        try
        {
            await etcd.CallOneAsync(leader, call);
            return null;
        }
        catch (RpcException e)
        {
            return $"{e.StatusCode} {e.Status.Detail}".Trim();
        }
    }
}
