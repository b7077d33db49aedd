using HaAgent.EndToEnd.Tests.Support;

namespace HaAgent.EndToEnd.Tests.Kubernetes;

/// <summary>
/// Takes one release through the tasks of its first month while a client writes through PgBouncer. The tests share the
/// release and run in order, so begin with the first one that has failed.
/// </summary>
[Collection(nameof(KubernetesCluster))]
[TestMethodOrderer(typeof(SourceOrder))]
public sealed class HelmFirstMonthTests(FirstMonthRelease fixture) : IClassFixture<FirstMonthRelease>, IAsyncLifetime
{
    private HelmRelease Release => fixture.Release;

    public ValueTask InitializeAsync() => new(fixture.EnsureInstalledAsync());

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact(Explicit = true)]
    public Task LoadsDumpThroughPooler() =>
        Release.SurviveAsync(
            "load a dump through the pooler",
            """
            sql "SELECT set_config('search_path', '', false); CREATE TABLE public.orders ()" db-pooler
            for attempt in {1..9}; do sql 'TABLE orders' db-pooler; done
            ip netns exec n1 pgbench --initialize --scale 15 --init-steps dtGvp "$(connection)"
            """
        );

    [Fact(Explicit = true)]
    public Task ChangesParameterAndRollsBack() =>
        Release.SurviveAsync(
            "change a parameter, and roll back",
            """
            ctl edit-config --force -p lock_timeout=7s
            deploy --set dynamicConfig.postgresql.parameters.max_locks_per_transaction=100
            [[ $(sql 'SHOW max_locks_per_transaction') == 100 ]]
            helm rollback db
            [[ $(sql 'SHOW max_locks_per_transaction') == 64 && $(sql 'SHOW lock_timeout') == 7s ]]
            """
        );

    [Fact(Explicit = true)]
    public Task UndoesChange_WhenLibraryIsMissing() =>
        Release.SurviveAsync(
            "name a missing library",
            """
            library=dynamicConfig.postgresql.parameters.shared_preload_libraries
            for option in --wait --set=podAnnotations.changed=yes; do
              fails deploy --set $library=missing $option &>output
              grep 'dynamicConfig is undone' output
              fails prints missing ctl show-config
              deploy --set $library= --wait
            done
            """
        );

    /// <summary>A StatefulSet would replace db-2 first, and so change the leader at least twice.</summary>
    [Fact(Explicit = true)]
    public async Task GrowsPodsWithOneLeaderChange()
    {
        await Release.RunAsync("[[ $(sql 'SHOW shared_buffers') == 128MB ]]; move_leader_to db-2");
        await Release.SurviveAsync(
            "rolling update",
            """
            before=$(ctl history --format json | jq length)
            deploy --set resources.requests.memory=4Gi
            [[ $(ctl history --format json | jq length) == $((before + 1)) ]]
            [[ $(sql 'SHOW shared_buffers') == 1GB ]]
            kubectl exec db-0 -- haagent --show-tuning /etc/haagent/haagent.yml | grep "shared_buffers = '1024MB'"
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task NoWriteHasFailed_DuringPlannedChanges() => Assert.Equal("", await Release.RunAsync("cat errors"));

    [Fact(Explicit = true)]
    public Task KeepsRows_WhenAllMembersAreKilled() =>
        Release.SurviveAsync(
            "kill all members, as in a power failure",
            "for pod in db-0 db-1 db-2; do kill_pod $pod; done"
        );

    [Fact(Explicit = true)]
    public Task KeepsRows_WhenLeaderLosesItsVolumes() =>
        Release.SurviveAsync("lose the leader and its volumes", "lose_member $old");

    [Fact(Explicit = true)]
    public Task ServesReads_WithoutLeader() =>
        Release.SurviveAsync(
            "read without a leader",
            """
            ctl pause --wait
            kubectl exec $old -- /usr/lib/postgresql/bin/pg_ctl stop --pgdata /var/lib/postgresql/data
            sleep 40
            sql 'SELECT count(*) FROM writes' db-replica
            ctl resume --wait
            """
        );

    [Fact(Explicit = true)]
    public Task RestoresCopyFromReadOnlyRepository() =>
        Release.SurviveAsync(
            "restore a copy",
            """
            rows=$(sql 'SELECT count(*) FROM writes')
            ctl backup create --force
            image=image.repository=localhost/haagent,image.tag=upgrade
            user=podSecurityContext.runAsUser=1000670000,podSecurityContext.fsGroup=1000670000
            helm install drill $chart --set $image,$user,replicas=1,copyFrom.cluster=db,copyFrom.claimName=shared
            (($(kubectl exec drill-0 -- psql -XAt app --command 'SELECT count(*) FROM writes') >= rows))
            pod=drill-0 eventually ctl doctor --skip archive_off --skip single_member --skip no_sync_standby
            fails kubectl exec drill-0 -- touch /source/file
            helm uninstall drill
            """
        );

    [Fact(Explicit = true)]
    public async Task UpgradesMajorVersion()
    {
        await Release.SurviveAsync(
            "major upgrade",
            """
            new=$(kubectl exec db-0 -- ls /usr/lib/postgresql | grep '^[0-9]' | tail -1)
            [[ $(sql 'SHOW server_version') != $new.* ]]
            ctl upgrade --to $new --force
            [[ $(sql 'SHOW server_version') == $new.* ]]
            """
        );
        await Release.SurviveAsync("lose a replica's volumes", "lose_member $(standby)");
        await Release.SurviveAsync("drop the old version from the image", "deploy --set image.tag=test");
    }

    [Fact(Explicit = true)]
    public Task LeavesNoObject_WhenUninstalled() =>
        Release.RunAsync(
            """
            rm running
            helm uninstall db
            kubectl delete pvc,services,endpoints,configmaps -l app.kubernetes.io/name=haagent,cluster-name=db
            kubectl delete secrets db-passwords db-ca db-tls
            is_empty() { [[ -z $(kubectl get all,secrets,endpoints,networkpolicies --output name | grep /db) ]]; }
            eventually is_empty
            """
        );
}
