namespace HaAgent.EndToEnd.Tests.Kubernetes;

[Collection(nameof(KubernetesCluster))]
public sealed class HelmChartTests(KubernetesCluster cluster)
{
    [Fact(Explicit = true)]
    public async Task KeepsDataAndPasswords_WhenInstalledAgain()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            helm lint --strict $chart --set image.repository=a,image.tag=b,pgbouncer.enabled=true,podMonitor.enabled=true
            fails deploy --set replica=3
            """
        );
        await release.StartAsync(
            "siteLabel: statefulset.kubernetes.io/pod-name\ndynamicConfig: {synchronous_mode_strict: true}"
        );

        await release.RunAsync(
            """
            [[ $(sql 'SELECT pg_is_in_recovery()' db-replica) == t ]]
            [[ $(get --write-out '%{http_code}' --request POST "$(ip_of db-0):8008/restart") == 401 ]]
            fails deploy --set replicas=1
            ctl why | grep 'If site db-1 is lost'
            kubectl exec db-0 -- curl -fs --output /dev/null 127.0.0.1:8080
            """
        );
        await release.SurviveAsync(
            "installed again",
            """
            secret=$(kubectl get secret db-passwords --output 'jsonpath={.data}')
            helm uninstall db
            kubectl wait --for delete --timeout 2m pods db-{0,1,2}
            deploy
            [[ $(kubectl get secret db-passwords --output 'jsonpath={.data}') == "$secret" ]]
            eventually is_healthy
            start_writer
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task RunsOperations_WithTlsPoolerArchiveAndSlot()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            create_tls_secret
            create_shared_volume
            deploy --values - <<END
            tlsSecret: tls
            pgbouncer: {enabled: true}
            pgbackrest: {repo1-path: /backup, repo1-retention-full: 2, compress-type: lz4}
            extraVolumes: [{name: backup, persistentVolumeClaim: {claimName: shared}}]
            extraVolumeMounts: [{name: backup, mountPath: /backup}]
            dynamicConfig:
              slots: {cdc: {type: logical, database: app, plugin: pgoutput}}
              postgresql: {parameters: {wal_level: logical}}
            END
            eventually is_healthy
            kubectl exec "$(leader)" -- pgbackrest --stanza=db stanza-create
            start_writer db-pooler
            ctl backup create --force
            eventually ctl switchover --dry-run --candidate "$(standby)"
            """
        );

        await release.SurviveAsync(
            "rollout",
            """
            deploy --set dynamicConfig.postgresql.parameters.max_connections=150
            ctl rollout --force
            [[ $(sql 'SHOW max_connections') == 150 ]]
            """
        );
        await release.SurviveAsync(
            "rolling update",
            """
            deploy --set podAnnotations.changed=again
            kubectl rollout status statefulset/db --timeout 5m
            """
        );
        Assert.Equal("", await release.RunAsync("cat errors"));
        Assert.Equal(
            "1",
            await release.RunAsync("""sql "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'" """)
        );

        await release.RunAsync(
            """
            ctl events | grep leader_change
            ctl backup verify --force
            ctl doctor || (($? == 1))
            time=$(sql 'SELECT now()')
            sql 'DROP TABLE writes'
            ctl restore --to-time "$time" --force
            eventually is_healthy
            await_commits

            kubectl delete secret tls
            create_tls_secret renewed
            kubectl annotate pods --all refreshed=now
            is_renewed() { openssl s_client -starttls postgres -connect $1 </dev/null | grep renewed; }
            eventually is_renewed "$(ip_of db-pooler-0):6432"
            eventually is_renewed "$(ip_of db-0):5432"

            helm get values db --output yaml >values.yaml
            helm uninstall db
            kubectl delete persistentvolumeclaims,endpoints,configmaps -l app.kubernetes.io/name=haagent,cluster-name=db
            kubectl delete secret db-passwords
            deploy --values values.yaml --values - <<<'localConfig: {bootstrap: {replaces_source: true, method: pgbackrest,
              pgbackrest: {command: pgbackrest --stanza=db restore, keep_existing_recovery_conf: true, no_params: true}}}'
            eventually sql 'SELECT 1 / count(*) FROM writes' db-pooler
            """
        );
    }
}
