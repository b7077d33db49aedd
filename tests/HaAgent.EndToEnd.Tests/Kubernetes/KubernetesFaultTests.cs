namespace HaAgent.EndToEnd.Tests.Kubernetes;

[Collection(nameof(KubernetesCluster))]
public sealed class KubernetesFaultTests(KubernetesCluster cluster)
{
    [Theory(Explicit = true)]
    [InlineData("{useEndpoints: true, dynamicConfig: {haagent: {failover_profile: fast}}}")]
    [InlineData(
        "{useEndpoints: false, dynamicConfig: {synchronous_mode: quorum, ttl: 12, loop_wait: 2, retry_timeout: 3}}"
    )]
    public async Task Recovers_WhenPodsOrNodesAreLost(string values)
    {
        await using var release = new HelmRelease(cluster);
        await release.StartAsync(values);

        await release.SurviveAsync(
            "eviction",
            """
            node=$(node_of $old)
            kubectl drain --delete-emptydir-data $node
            eventually has_leader_other_than $old
            fails kubectl drain --delete-emptydir-data "$(node_of "$(leader)")" --timeout 3s
            repair_cluster
            """
        );
        await release.SurviveAsync(
            "node cut off",
            """
            cut_off_leader
            has_one_label() { [[ $(kubectl get pods --selector role=primary --output name) == pod/$(leader) ]]; }
            eventually has_one_label
            repair_cluster
            """
        );
        await release.SurviveAsync("leader force-deleted", "kubectl delete pod $old --force");
        await release.SurviveAsync("all force-deleted", "kubectl delete pods --all --force");
        await release.SurviveAsync("leader killed", "kill_pod $old");
        await release.SurviveAsync(
            "leader's volume lost",
            """
            volume=$(volume_of $old)
            kill_pod $old
            rm -rf "${volume:?}"/*
            """
        );
        await release.SurviveAsync(
            "scaled to zero",
            """
            deploy --set replicas=0
            kubectl wait --for delete --timeout 2m pods db-{0,1,2}
            deploy --set replicas=3
            """
        );
    }

    /// <remarks>It has no witnesses, because a deposed primary still acknowledges their local commits.</remarks>
    [Theory(Explicit = true)]
    [InlineData("true", 10)]
    [InlineData("false", 3)]
    public async Task TakesOverEarly_WhenTheLeadersNodeIsCutOff(string useEndpoints, int rounds)
    {
        await using var release = new HelmRelease(cluster);

        // Without the interval, each round can have a takeover.
        const string Settings = "dynamicConfig.haagent.early_takeover=on,dynamicConfig.haagent.min_failover_interval=0";
        await release.RunAsync($"deploy --set useEndpoints={useEndpoints},{Settings}");
        await release.RunAsync("eventually is_healthy; start_writer");

        for (var round = 1; round <= rounds; round++)
        {
            await release.RunAsync(
                "move_leader_from_writer; eventually prints 'replaced by an early takeover' ctl why; await_commits"
            );
            await release.SurviveAsync($"useEndpoints {useEndpoints}, round {round}", "cut_off_leader; repair_cluster");
        }

        var events = (await release.RunAsync("ctl events --kind leader_change")).Split('\n');
        Assert.Equal(rounds, events.Count(line => line.Contains("early takeover from", StringComparison.Ordinal)));
    }

    [Fact(Explicit = true)]
    public async Task Recovers_WhenControlPlaneFails()
    {
        await using var release = new HelmRelease(cluster);
        await release.StartAsync("dynamicConfig: {ttl: 12, loop_wait: 2, retry_timeout: 3}");

        await release.SurviveAsync(
            "API server down",
            """
            stop_component kube-apiserver
            sleep 20
            start_component kube-apiserver
            """
        );
        await release.SurviveAsync(
            "API server slow",
            """
            for pause in 2 2 4 4 15; do pkill -STOP -x etcd; sleep $pause; pkill -CONT -x etcd; sleep 0.1; done
            """
        );
        await release.SurviveAsync(
            "permissions withdrawn",
            """
            kubectl delete rolebinding db
            sleep 15
            has_logged $old 'cannot patch resource "endpoints"'
            deploy
            """
        );
        await release.SurviveAsync(
            "controller manager restarted",
            """
            kubectl create --filename - <<<'{"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "orphan"}}'
            list() { kubectl get endpoints db db-{sync,config} --output 'jsonpath={..metadata.uid}'; }
            before=$(list)
            stop_component kube-controller-manager
            start_component kube-controller-manager
            eventually fails kubectl get endpoints orphan
            [[ $(list) == "$before" ]]
            """
        );
        await release.SurviveAsync(
            "objects deleted",
            """
            for objects in db-sync db db-config 'db db-sync db-config'; do
              kubectl delete --wait=false endpoints $objects
              eventually kubectl get endpoints $objects
              eventually is_healthy
            done
            """
        );
        Assert.Equal("00000001", await release.RunAsync("cut -d'|' -f2 timelines | sort -u"));

        await release.SurviveAsync(
            "API server down, without failsafe mode",
            """
            deploy --set dynamicConfig.failsafe_mode=false
            ip=$(ip_of $old)
            stop_component kube-apiserver
            eventually fails get --insecure https://$ip:8008/read-write
            sleep 12
            start_component kube-apiserver
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task UpgradesRelease_WhenOneRequestOfItsJobTimesOut()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            deploy --set replicas=1
            deploy --set dynamicConfig.maximum_lag_on_failover=12345 &
            timeout 120 sh -c 'until pkill -STOP --full "^haagentctl edit-config"; do :; done'
            pkill -STOP --full ^kube-apiserver
            pkill -CONT -x haagentctl
            sleep 7
            pkill -CONT --full ^kube-apiserver
            wait $!
            prints 12345 ctl show-config
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsOneWriter_WhenRecordOfIsolatedLeaderIsLost()
    {
        const string IsolateLeader = """
            old=$(leader)
            ip link set "$(node_of $old)" down
            kubectl delete pod $old --force
            """;
        const string AwaitFailover = "eventually has_leader_other_than $old; sleep 5; repair_cluster";
        await using var release = new HelmRelease(cluster);
        await release.StartAsync("{}");

        await release.SurviveAsync(
            "old record written back",
            $"""
            kubectl get endpoints db --output yaml | grep -v resourceVersion >record.yaml
            ctl switchover --force --candidate "$(standby)"
            eventually is_healthy
            {IsolateLeader}
            kubectl replace --filename record.yaml
            {AwaitFailover}
            """
        );
        await release.SurviveAsync(
            "record deleted before an agent starts",
            $"""
            next=$(standby)
            {IsolateLeader}
            kubectl delete endpoints db
            kubectl annotate endpoints db-config changed=later
            kill_pod $next
            {AwaitFailover}
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsSynchronousCommits_WhenContainerIsFrozen()
    {
        await using var release = new HelmRelease(cluster);

        // There are no witnesses, because a thawed primary can commit locally before its lease guard runs.
        await release.RunAsync(
            "deploy --set dynamicConfig.haagent.failover_profile=fast; eventually is_healthy; start_writer"
        );

        await release.SurviveAsync(
            "container frozen",
            """
            state=$(cgroup_of freezer $old)/freezer.state
            trap "echo THAWED >$state" EXIT
            echo FROZEN >$state
            eventually has_leader_other_than $old
            echo THAWED >$state
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task DisconnectsClientsOfFormerPrimary_WhenServiceLags()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            deploy
            eventually is_healthy
            start_writer
            start_client n1 "$(connection)" 0.1 'SELECT pg_is_in_recovery()' >roles
            is_in_recovery() { tail -1 roles | grep " $1"; }
            pkill -STOP kube-proxy
            ctl switchover --force --candidate "$(standby)" &
            eventually is_in_recovery t
            pkill -CONT kube-proxy
            eventually is_in_recovery f
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsMemberOut_WhileItsConfigurationIsWrong()
    {
        await using var release = new HelmRelease(cluster);
        await release.StartAsync("{}");

        await release.SurviveAsync(
            "use_endpoints differs",
            """
            fails deploy --set useEndpoints=false
            kubectl set env statefulset/db PATRONI_KUBERNETES_USE_ENDPOINTS=false
            kubectl delete pod db-2
            eventually has_logged db-2 'cannot list resource "configmaps"'
            kubectl create rolebinding edit --clusterrole edit --serviceaccount $HELM_NAMESPACE:db
            eventually has_logged db-2 'give all members the same kubernetes.use_endpoints'
            fails kubectl get configmap db-leader
            kubectl set env statefulset/db PATRONI_KUBERNETES_USE_ENDPOINTS-
            kubectl delete pod db-2
            """
        );
    }
}
