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
            render() { helm template db $chart --set image.repository=a,image.tag=b "$@"; }
            render --set prometheusRule.enabled=true,podMonitor.enabled=true --show-only templates/monitoring.yaml >monitoring
            grep 'up{job="haagent"}' monitoring
            grep 'targetLabel: job, replacement: haagent' monitoring
            prints 'kind: Certificate' render --set tls.certManager.enabled=true
            fails render --set copyFrom.cluster=a,copyFrom.pgbackrest.repo1-path=/r,pgbackrest.repo1-path=/r/copy
            render --set copyFrom.cluster=a,copyFrom.pgbackrest.repo1-path=/r,pgbackrest.repo1-path=/r2 >/dev/null
            fails render --set copyFrom.cluster=a,copyFrom.pgbackrest.repo1-path=/r,pgbackrest.repo2-path=/r
            render --set copyFrom.cluster=a,copyFrom.pgbackrest.repo1-path=/r,pgbackrest.repo2-path=/r2 >/dev/null
            fails render --set copyFrom.cluster=a,copyFrom.claimName=c --set={copyFrom.,}pgbackrest.repo2-path=/r
            prints 'verify: 0 5' render --set pgbackrest.repo1-path=/r
            prints 'verify: 0 7' render --set pgbackrest.repo1-path=/r \
              --set 'dynamicConfig.haagent.backup_schedule.verify=0 7 * * *'
            for value in restoreTestSchedule= localConfig.haagent.commands_from_dcs=false; do
              render --set pgbackrest.repo1-path=/r --set $value >rendered
              fails grep backup_schedule rendered
            done
            fails render --set tls.enabled=false
            diff <(render --set pgbouncer.enabled=true) <(render --set pgbouncer.enabled=true)
            prints requiredDuringSchedulingIgnoredDuringExecution render --set-json 'affinity={"nodeAffinity": {}}'
            rule='dynamicConfig.postgresql.pg_hba={hostssl all all all cert}'
            render --set "$rule" >/dev/null
            fails render --set "$rule" --set pgbouncer.enabled=true
            fails render --set dynamicConfig.standby_cluster.host=other
            prints '"requests":{"cpu":"100m","memory":"8Gi"}' render --set resources.limits.memory=8Gi
            fails deploy --set replica=3

            # The next upgrade must replace these Pods, which never start.
            fails deploy --set-json 'extraEnv=[{"name": "A", "valueFrom": {"secretKeyRef": {"name": "none", "key": "a"}}}]' \
              --timeout 30s
            deploy --set-json 'extraEnv=[]'
            """
        );
        await release.StartAsync(
            "siteLabel: statefulset.kubernetes.io/pod-name\ndynamicConfig: {synchronous_mode_strict: true}"
        );

        await release.RunAsync(
            """
            [[ $(sql 'SELECT pg_is_in_recovery()' db-replica) == t ]]
            [[ $(api db-0 restart --write-out '%{http_code}' --request POST) == 401 ]]
            is_refused 'one member at a time' --set replicas=1
            ctl list --site db-1 | grep 'Site: db-1'
            kubectl exec db-0 -- curl -fs --cacert /etc/tls/ca.crt --output /dev/null https://localhost:8080
            """
        );
        await release.SurviveAsync(
            "correct a template with which a replica cannot stream",
            """
            sslmode=localConfig.postgresql.authentication.replication.sslmode
            fails deploy --set $sslmode=disable,updateTimeoutSeconds=30
            deploy --set $sslmode=require,updateTimeoutSeconds=900
            """
        );
        await release.SurviveAsync(
            "installed again",
            """
            secrets=$(hash_secrets db-{passwords,ca,tls})
            kubectl get secrets db-{passwords,ca,tls} --output json | jq 'del(.items[].metadata.resourceVersion)' >secrets.json
            kubectl delete secrets db-ca db-tls
            is_refused 'would reject a new CA'
            helm uninstall db
            kubectl wait --for delete --timeout 2m pods db-{0,1,2}
            kubectl delete secret db-passwords
            is_refused 'new passwords would not match'
            kubectl create --filename secrets.json
            deploy
            [[ $(hash_secrets db-{passwords,ca,tls}) == "$secrets" ]]
            eventually is_healthy
            start_writer
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsItsOwnLogins_WhenTheValuesRestrictThem()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            "kubectl create secret generic db-passwords --from-literal={superuser,replication,restapi,pgbouncer,app}=own"
        );
        await release.StartAsync(
            """
            existingSecret: db-passwords
            pgbouncer: {enabled: true, replicas: 1, settings: {default_pool_size: 1}}
            dynamicConfig: {postgresql: {pg_hba: [hostssl app app all scram-sha-256, host all all all reject]}}
            """
        );
        await release.RunAsync(
            """
            fails ip netns exec n1 "$psql" "$(connection) dbname=postgres" --command 'SELECT 1'
            log_in() {
              secret=$(kubectl get secret db-passwords --output "jsonpath={.data.$3}" | base64 -d)
              ip netns exec n1 "$psql" "$(connection $1) dbname=app user=$2 password=$secret" --command '' 2>&1
            }
            for login in 'postgres superuser' 'replicator replication' 'pgbouncer_auth pgbouncer'; do
              prints 'requires a valid client certificate' log_in db $login
              eventually prints FATAL log_in db-pooler $login
            done
            eventually sql 'CREATE TEMPORARY TABLE writes ()' db-pooler
            (($(sql 'SELECT count(*) FROM writes' db-pooler) > 0))
            """
        );

        await release.SurviveAsync(
            "roll back a template with which the agent cannot log in",
            """
            fails deploy --set localConfig.postgresql.authentication.superuser.username=missing,updateTimeoutSeconds=30
            prints starting ctl list
            helm rollback db
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsSecretsAndRemovesASetting_WhenTheChartIsOnlyRendered()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            apply_rendering --set replicas=2,dynamicConfig.postgresql.parameters.statement_timeout=1h \
              --set-json 'sidecars=[{"name": "idle", "image": "localhost/pause:test", "securityContext":
                {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}}}]'
            prints statement_timeout ctl show-config
            ctl edit-config --force -p lock_timeout=7s
            secrets=$(hash_secrets db-{passwords,ca})
            apply_rendering --set 'replicas=2,tls.extraNames={db.example.com}'
            [[ $(hash_secrets db-{passwords,ca}) == "$secrets" ]]
            extract() { kubectl get secret $1 --output 'jsonpath={.data.tls\.crt}' | base64 -d; }
            openssl verify -x509_strict -trusted <(extract db-ca) -verify_hostname db.example.com <(extract db-tls)
            fails prints statement_timeout ctl show-config
            prints lock_timeout ctl show-config
            [[ $(kubectl get pod db-0 --output 'jsonpath={.spec.containers[*].name}') == postgresql ]]
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task RunsOperations_WithTlsPoolerS3AndSlot()
    {
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            """
            create_tls_secret
            start_s3
            deploy --values - <<END
            tls: {existingSecret: tls}
            pgbouncer: {enabled: true}
            pgbackrest: {repo1-type: s3, repo1-s3-bucket: backups, repo1-s3-endpoint: 10.77.0.1, repo1-s3-region: test,
              repo1-s3-uri-style: path, repo1-storage-port: 9000, repo1-storage-ca-file: /s3/ca.crt, repo1-path: /db,
              repo1-bundle: true, repo1-retention-full: 2, compress-type: lz4}
            extraEnv:
              - {name: PGBACKREST_REPO1_S3_KEY, valueFrom: {secretKeyRef: {name: s3, key: key}}}
              - {name: PGBACKREST_REPO1_S3_KEY_SECRET, valueFrom: {secretKeyRef: {name: s3, key: secret}}}
            extraVolumes: [{name: s3, secret: {secretName: s3}}]
            extraVolumeMounts: [{name: s3, mountPath: /s3}]
            dynamicConfig:
              slots: {cdc: {type: logical, database: app, plugin: pgoutput}}
              postgresql: {parameters: {wal_level: logical}}
            END
            eventually is_healthy
            start_writer db-pooler
            eventually ctl switchover --dry-run --candidate "$(standby)"
            """
        );

        await release.SurviveAsync(
            "rollout",
            """
            deploy --set dynamicConfig.postgresql.parameters.max_connections=150
            [[ $(sql 'SHOW max_connections') == 150 ]]
            """
        );
        await release.SurviveAsync("rolling update", "deploy --set podAnnotations.changed=again");
        Assert.Equal("", await release.RunAsync("cat errors"));
        Assert.Equal(
            "1",
            await release.RunAsync("""sql "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'" """)
        );

        await release.RunAsync(
            """
            ctl events | grep leader_change
            ctl show-config | grep 'verify: .*SUN'
            ctl backup verify --force
            ls s3/backups/db/{archive,backup}/db/*.info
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
            kubectl delete pvc,services,endpoints,configmaps -l app.kubernetes.io/name=haagent,cluster-name=db
            kubectl delete secret db-passwords
            deploy --values values.yaml --values - <<<'localConfig: {bootstrap: {replaces_source: true, method: pgbackrest,
              pgbackrest: {command: pgbackrest --stanza=db restore, keep_existing_recovery_conf: true, no_params: true}}}'
            eventually sql 'SELECT 1 / count(*) FROM writes' db-pooler
            """
        );
    }
}
