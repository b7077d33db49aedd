namespace HaAgent.EndToEnd.Tests.Kubernetes;

/// <summary>
/// Replays the configuration and the calls of two operators for Patroni. The operators themselves do not run.
/// </summary>
[Collection(nameof(KubernetesCluster))]
public sealed class OperatorReplayTests(KubernetesCluster cluster)
{
    [Fact(Explicit = true)]
    public async Task AnswersZalandoOperator()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            apply_manifest zalando configmaps
            call() { get --max-time 30 --header Content-Type: --request $2 "$(ip_of $1):8008/$3" ${4:+--data "$4"}; }
            check() { call $1 GET $2 | jq --exit-status "$3"; }
            has_role() { kubectl get pods --selector "spilo-role=$2,!critical-operation" --output name | grep $1; }
            has_role db-0 master
            has_role db-1 replica
            check db-0 patroni '.state == "running" and .role == "primary" and .server_version > 130000
              and (.patroni.version | test("^\\d+\\.\\d+\\.\\d+$"))'
            eventually check db-0 cluster '.members[1] | [.name, .role, .state, .timeline, .lag] == ["db-1", "replica", "streaming", 1, 0]'

            call db-0 PATCH config '{"synchronous_mode": true, "failsafe_mode": true, "ttl": 40, "standby_cluster": null,
              "slots": {"kept": {"type": "physical"}}, "pg_hba": ["host all all all md5"],
              "postgresql": {"parameters": {"shared_preload_libraries": "pg_stat_statements"}}}'
            check db-0 config '.ttl == 40 and .pg_hba == ["host all all all md5"]'
            for pod in db-1 db-0; do
              eventually check $pod patroni .pending_restart
              call $pod POST restart '{"restart_pending":true}'
              eventually check $pod patroni '.pending_restart | not'
            done

            kubectl annotate configmaps db-{leader,config,sync} owner=operator
            eventually call db-1 GET sync
            call db-0 POST switchover '{"leader":"db-0","member":"db-1","scheduled_at":""}'
            eventually has_role db-1 master
            eventually call db-0 GET sync
            call db-1 POST switchover '{"leader":"db-1","member":"db-0","scheduled_at":"2127-01-02T03:04+00"}'
            check db-1 cluster '.scheduled_switchover.to == "db-0"'
            [[ $(kubectl get configmaps db-{leader,config,sync} --output 'jsonpath={..owner}' | wc -w) == 3 ]]

            call db-1 PATCH config '{"standby_cluster": {"restore_command": "false"}}'
            eventually call db-1 GET standby-leader
            eventually has_role db-1 master
            call db-1 PATCH config '{"standby_cluster": null}'
            eventually call db-1 GET primary
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task AnswersCrunchyOperator()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            create_tls_secret _crunchyrepl
            apply_manifest pgo endpoints
            patronictl() { kubectl exec --stdin db-0 -- patronictl "$@"; }
            status() { kubectl get pod $1 --output 'jsonpath={.metadata.annotations.status}' | grep -o "$2"; }
            kubectl get endpoints db-ha-config --output 'jsonpath={.metadata.annotations.initialize}' | grep '^[0-9]'
            kubectl get endpoints db-ha --output 'jsonpath={.subsets[0].ports[0].name}' | grep -x postgres
            kubectl get pods --selector postgres-operator.crunchydata.com/role=master --output name | grep db-0
            [[ $(status db-0 '"role":"[a-z]*"') == '"role":"primary"'* ]]
            kubectl exec db-0 -- sh -c 'patronictl list --format json 2>&1' |
              jq --exit-status '.[0] | [.Role, .State, .TL] == ["Leader", "running", 1]'
            get --insecure "https://$(ip_of db-0):8008/metrics" | grep '^patroni_primary.* 1$'
            kubectl exec db-0 -- cat /pgdata/patroni.log | jq --exit-status --slurp 'all(.asctime and .levelname and .message)'
            kubectl exec db-0 -- pkill -HUP --exact --parent=1 postgres

            get --insecure "https://$(ip_of db-0):8008/config" | jq '.postgresql.parameters.shared_buffers = "64MB"' |
              patronictl edit-config --replace=- --force
            eventually status db-0 '"pending_restart":true'
            eventually status db-1 '"pending_restart":true'
            for role in replica primary; do patronictl restart --pending --force --role=$role db-ha; done
            for pod in db-0 db-1; do eventually fails status $pod '"pending_restart":true'; done

            eventually status db-1 streaming
            patronictl switchover --scheduled=now --force --primary=db-0 --candidate= | grep 'switched over'
            eventually status db-0 streaming
            patronictl failover --force --candidate=db-0 | grep 'failed over'
            """
        );

        // A restore leaves older data beside the data directory, and knows nothing of the agent's state files.
        await release.RunAsync(
            """
            query() { kubectl exec $1 -- psql -XAth /tmp -c "$2"; }
            eventually query db-0 'CREATE TABLE kept ()'
            kubectl exec db-0 -- sh -ec 'pg_basebackup -h /tmp -c fast -D /pgdata/pg_bootstrap
              echo | postgres --single -D /pgdata/pg_bootstrap'
            query db-0 'DROP TABLE kept; SELECT pg_switch_wal()'
            kubectl scale statefulset/db --replicas 0
            kubectl wait --for delete --timeout 2m pods db-{0,1}
            kubectl delete endpoints db-ha db-ha-config db-ha-failover
            rm -rf "$(volume_of db-0)"/{pg,pg_wal,pg_bootstrap/patroni.dynamic.json} "$(volume_of db-1)"/{pg,pg_wal}
            kubectl patch configmap files --patch '{"data": {"instance":
              "bootstrap: {method: existing, existing: {command: mv /pgdata/pg_bootstrap /pgdata/pg, no_params: \"true\"}}"}}'
            kubectl scale statefulset/db --replicas 2
            eventually query db-1 'TABLE kept'
            query db-0 'INSERT INTO kept DEFAULT VALUES'
            """
        );
    }
}
