using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Setup;

/// <summary>
/// Validation, a start and a reload must all refuse an invalid file. The error must name the setting and must not show
/// a secret.
/// </summary>
public sealed class InvalidConfigurationTests : IDisposable
{
    private const string Secret = "hunter2";

    private readonly ConfigurationHarness _harness = new();

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData("{}")]
    [InlineData("postgresql: {pre_promote: ' ', recovery_conf: [], unused: {command: \"'\"}}")]
    [InlineData("{etcd3: null, consul: {url: 'http://127.0.0.1:1', host: 'a b', service_check_interval: 5}}")]
    [InlineData("postgresql: {callbacks: {}, pg_hba: \"a\\nb\", pg_ctl_timeout: '60'}")]
    [InlineData("postgresql: {parameters: {shared_preload_libraries: [a, b]}}")]
    [InlineData("postgresql: {authentication: {replication: {network: 10.0.0.0/8, sslcompression: 1}}}")]
    [InlineData("etcd3: {scope: demo, ttl: 30, retry_timeout: 10, cacert: '', verify: false}")]
    [InlineData("{etcd3: null, consul: {url: 'http://127.0.0.1:1', checks: [], service_tags: [], verify: false}}")]
    [InlineData("{ttl: 30, tags: {nofailover: 'false', rack: {row: 1}}, ctl: {insecure: 'yes'}}")]
    [InlineData("bootstrap: {dcs: {postgresql: {create_replica_methods: [wal_e], wal_e: {envdir: /etc/wal-e}}}}")]
    public async Task Accepts_WhatPatroniAccepts(string patch)
    {
        _harness.Write(patch);
        Assert.Equal(
            ("", "", ""),
            (await _harness.ValidateAsync(), await _harness.StartAsync(), await _harness.ReloadAsync())
        );
    }

    // The first cases are from the files of Pigsty, GitLab, Percona's manual and autobase.
    [Theory]
    [InlineData("{restapi: {cacert: /ca.crt}, ctl: {insecure: true}}", "restapi.cacert: is read as restapi.cafile")]
    [InlineData("synchronous_mode: false", "belongs to the dynamic configuration")]
    [InlineData("bootstrap: {dcs: {pg_version: 15}}", "bootstrap.dcs.pg_version: is not a dynamic setting")]
    [InlineData("ctl: {cafile: /ca.crt, insecure: true}", "ctl.cafile: is read as ctl.cacert")]
    [InlineData("bootstrap: {dcs: {slots: {type: physical}}}", "bootstrap.dcs.slots.type")]
    [InlineData("etcd3: {password: hunter2}", "etcd3.password: has no effect without etcd3.username")]
    [InlineData("consul: {url: 'http://127.0.0.1:1', protocol: http}", "consul.protocol: is read as consul.scheme")]
    [InlineData("consul: {url: 'http://127.0.0.1:1', acl_token: hunter2}", "is read as consul.token")]
    [InlineData("consul: {url: 'http://127.0.0.1:1', register_service: on, service_tags: [Master]}", "'Master'")]
    [InlineData("etcd3: {hots: x}", "etcd3.hots: is not a setting, and is ignored. Did you mean etcd3.host")]
    [InlineData("etcd3: {'password:hunter2': ''}", "etcd3.password: is not a setting")]
    [InlineData("etcd3: {protocl: http, tls: {enabled: false}, verify: true}", "etcd3.verify")]
    [InlineData("etcd3: {url: 'https://127.0.0.1:1', use_ssl: true}", "etcd3.use_ssl")]
    [InlineData("etcd3: {protocol: http, cacert: /ca.crt}", "etcd3: the certificates are ignored")]
    [InlineData("{etcd3: null, zookeeper: {hosts: [127.0.0.1], set_acls: {CN=a: [READ]}}}", "zookeeper.set_acls")]
    [InlineData("ctl: {keyfile: /a.key}", "ctl.keyfile: has no effect")]
    [InlineData("restapi: {auth_timeout: 5, user_agent: a, ssl: false}", "restapi.auth_timeout")]
    [InlineData("restapi: {auth: 'a:hunter2', password: hunter2}", "restapi.password")]
    [InlineData("restapi: {allowlist: [10.0.0.1, '10.0.0.2:8008']}", "It is skipped")]
    [InlineData("postgresql: {authentication: {replication: {auth_method: md5}}}", "replication.auth_method")]
    [InlineData("pgbouncer: {authentication: md5, password: hunter2, ssl: true}", "pgbouncer: is not a setting")]
    [InlineData("haagent: {events: {size: 1}}", "haagent.events.size")]
    [InlineData("bootstrap: {dcs: {haagent: {profile: fast}}}", "bootstrap.dcs.haagent.profile")]
    [InlineData("bootstrap: {dcs: {postgresql: {parameters: {wal_keep_size: 1G}}}}", "wal_keep_size")]
    public async Task Warns_WhenNothingIsLeftOpen(string patch, string warning)
    {
        await Accepts_WhatPatroniAccepts(patch);
        AssertErrorMentions(warning, _harness.Warnings);
    }

    [Theory]
    [InlineData("postgresql: {data_dir: \"/a\\0b\"}", "postgresql.data_dir")]
    [InlineData("haagent: {run_dir: \"/a\\0b\"}", "haagent.run_dir")]
    [InlineData("log: {dir: \"/a\\0b\"}", "log.dir")]
    [InlineData("postgresql: {parameters: [{archive_command: 'cp hunter2'}]}", "postgresql.parameters")]
    [InlineData("postgresql: {parameters: {work_mem: {a: b}}}", "postgresql.parameters.work_mem")]
    [InlineData("postgresql: {parameters_replica: 'a=b'}", "postgresql.parameters_replica")]
    [InlineData("postgresql: {pg_hba: [{host all all: reject}]}", "postgresql.pg_hba")]
    [InlineData("postgresql: {callbacks: [a]}", "postgresql.callbacks")]
    [InlineData("postgresql: {use_pg_rewind: ture}", "postgresql.use_pg_rewind")]
    [InlineData("postgresql: {pg_ctl_timeout: 99999999999999999999}", "postgresql.pg_ctl_timeout")]
    [InlineData("postgresql: {create_replica_methods: [wal_g], wal_g: [a]}", "postgresql.wal_g")]
    [InlineData("bootstrap: {method: pitr, pitr: 'restore --key hunter2'}", "bootstrap.pitr")]
    [InlineData("bootstrap: {post_init: \"setup 'hunter2\"}", "bootstrap.post_init")]
    [InlineData("tags: {nofailover: ture}", "tags.nofailover")]
    [InlineData("tags: [nofailover]", "tags")]
    [InlineData("watchdog: required", "watchdog")]
    [InlineData("haagent: {guard: {password: hunter2}}", "haagent.guard")]
    [InlineData("name: a/b", "name")]
    [InlineData("scope: /", "scope")]
    [InlineData("restapi: {connect_address: 'db1:80808'}", "restapi.connect_address")]
    [InlineData("restapi: {keyfile_password: [hunter2]}", "restapi.keyfile_password")]
    public Task Refuses_WhenAValueIsMalformed(string patch, string setting) => AssertRefusedAsync(patch, setting);

    [Theory]
    [InlineData("etcd3: {protocl: https}", "etcd3.protocl")]
    [InlineData("watchdog: {mod: required}", "watchdog.mod")]
    [InlineData("etcd3: {protocol: htps}", "etcd3.protocol")]
    [InlineData("etcd3: {protocol: https}", "etcd3.protocol")]
    [InlineData("etcd3: {protocol: [https]}", "etcd3.protocol")]
    [InlineData("etcd3: {cafile: /ca.crt}", "etcd3.cacert")]
    [InlineData("etcd3: {tls: {enabled: true}}", "etcd3.tls")]
    [InlineData("haagent: {web: {readonly: true}}", "haagent.web.readonly")]
    [InlineData("haagent: {web: {password: hunter2}}", "haagent.web.password")]
    [InlineData("haagent: {webhooks: [{url: 'http://a', secert: hunter2}]}", "haagent.webhooks.0.secert")]
    [InlineData("etcd3: {cacert: /ca.crt}", "etcd3.cacert")]
    [InlineData("etcd3: {url: 'https://127.0.0.1:1', cacert: [/ca.crt]}", "etcd3.cacert")]
    [InlineData("etcd3: {url: 'https://127.0.0.1:1', cacert: /dev/zero}", "etcd3.cacert")]
    [InlineData("etcd3: {url: null, hosts: 'root:hunter2@127.0.0.1:1'}", "etcd3.hosts")]
    [InlineData("ctl: {cacrt: /ca.crt}", "ctl.cacrt")]
    [InlineData("ctl: {cacert: /nowhere.crt}", "ctl.cacert")]
    [InlineData("ctl: {cacert: /dev/zero}", "ctl.cacert")]
    [InlineData("ctl: {insecure: flase}", "ctl.insecure")]
    [InlineData("ctl: {authentication: 'admin:hunter2'}", "ctl.authentication")]
    [InlineData("ctl: {authentication: {password: hunter2}}", "ctl.authentication.username")]
    [InlineData("clt: {cacert: /ca.crt}", "clt")]
    [InlineData("postgresql: {authentication: {superuser: 'postgres:hunter2'}}", "authentication.superuser")]
    [InlineData("postgresql: {authentication: {sslmode: verify-full}}", "authentication.sslmode")]
    [InlineData("postgresql: {authentication: {replication: {ssl_mode: require}}}", "replication.ssl_mode")]
    [InlineData("postgresql: {authentication: {replication: {sslmode: [require]}}}", "replication.sslmode")]
    [InlineData("postgresql: {authentication: {replication: {chanel_binding: require}}}", "chanel_binding")]
    [InlineData("postgresql: {authentication: {replication: {sslmode: require, sslrootcert: /no}}}", "sslrootcert")]
    [InlineData("postgresql: {authentication: {replication: {sslmode: verify-ca, sslcrl: /no}}}", "sslcrl")]
    [InlineData("postgresql: {authentication: {superuser: {sslmode: disable, channel_binding: require}}}", "binding")]
    public Task Refuses_WhenASecuritySettingWouldBeIgnored(string patch, string setting) =>
        AssertRefusedAsync(patch, setting);

    [Theory]
    [InlineData("'http://127.0.0.1:8500?token=hunter2'", "consul")]
    [InlineData("{url: 'http://127.0.0.1:8500?token=hunter2'}", "consul.url")]
    [InlineData("{url: 'unix:///run/consul.sock'}", "consul.url")]
    [InlineData("{url: 'http://127.0.0.1', scheme: https}", "consul.scheme")]
    [InlineData("{host: '127.0.0.1 token:hunter2'}", "consul.host")]
    [InlineData("{host: 'http://127.0.0.1:8500'}", "consul.host")]
    [InlineData("{port: 0}", "consul.port")]
    [InlineData("{scheme: htps}", "consul.scheme")]
    [InlineData("{cacert: /ca.crt}", "consul.cacert")]
    [InlineData("{scheme: https, cacert: /nowhere.crt}", "consul.cacert")]
    [InlineData("{scheme: https, key: /a.key}", "consul.key")]
    [InlineData("{verify: flase}", "consul.verify")]
    [InlineData("{token: [hunter2]}", "consul.token")]
    [InlineData("{token: 'SecretID: hunter2'}", "consul.token")]
    [InlineData("{token_file: /nowhere}", "consul.token_file")]
    [InlineData("{dc: 'a&b'}", "consul.dc")]
    [InlineData("{consistency: strong}", "consul.consistency")]
    [InlineData("{register_service: ture}", "consul.register_service")]
    [InlineData("{register_service: true, service_check_interval: 5}", "consul.service_check_interval")]
    [InlineData("{register_service: true, service_check_interval: 0s}", "consul.service_check_interval")]
    public Task RefusesInvalidConsulSection(string section, string setting) =>
        AssertRefusedAsync($"{{etcd3: null, consul: {section}}}", setting);

    [Theory]
    [InlineData("{hosts: [127.0.0.1/a, 127.0.0.2/b]}", "zookeeper.hosts")]
    [InlineData("{hosts: [127.0.0.1], cacert: /ca.crt}", "zookeeper.cacert")]
    [InlineData("{hosts: [127.0.0.1], auth_data: {digest: hunter2}}", "zookeeper.auth_data")]
    [InlineData("{hosts: [127.0.0.1], set_acls: {CN=a: [EVERYTHING]}}", "zookeeper.set_acls")]
    public Task RefusesInvalidZooKeeperSection(string section, string setting) =>
        AssertRefusedAsync($"{{etcd3: null, zookeeper: {section}}}", setting);

    [Theory]
    [InlineData("PATRONI_RESTAPI_ALLOWLIST", "[10.0.0.1, 10.0.0.2")]
    [InlineData("PATRONI_RESTAPI_ALLOWLIST_INCLUDE_MEMBERS", "ture")]
    [InlineData("PATRONI_RESTAPI_PASWORD", Secret)]
    [InlineData("PATRONI_REPLICATION_SSL_MODE", "require")]
    [InlineData("PATRONI_SUPERUSER_PASSWORD", Secret + "\ufffd")]
    [InlineData("PATRONI_LOG_FILE_NUM", "many")]
    public async Task RefusesToStart_WhenAVariableWouldBeIgnored(string name, string value)
    {
        _harness.Environment[name] = value;
        AssertErrorMentions(name, await _harness.ValidateAsync());
        AssertErrorMentions(name, await _harness.StartAsync());
    }

    [Fact]
    public async Task RefusesToStart_WhenInlineYamlHidesATlsVariable()
    {
        File.Delete(_harness.File);
        _harness.Environment["PATRONI_CONFIGURATION"] = _harness.Valid.ToJsonString();
        Assert.Equal("", await _harness.StartAsync());
        _harness.Environment["PATRONI_REPLICATION_SSLMODE"] = "verify-full";
        AssertErrorMentions("replication.sslmode", await _harness.StartAsync());
    }

    [Fact]
    public async Task Starts_WithKubernetesServiceVariables()
    {
        _harness.Environment["PATRONI_ETCD3_PORT"] = "tcp://10.0.0.1:2379";
        _harness.Environment["PATRONI_ETCD3_SERVICE_HOST"] = "10.0.0.1";
        _harness.Environment["PATRONI_ETCD3_PORT_2379_TCP_PROTO"] = "tcp";
        Assert.Equal("", await _harness.StartAsync());
    }

    [Fact]
    public async Task RefusesAReload_WhenTheFileIsGone()
    {
        _harness.Environment["PATRONI_RESTAPI_LISTEN"] = "127.0.0.1:8008";
        _harness.Environment["PATRONI_POSTGRESQL_LISTEN"] = "127.0.0.1:5432";
        _harness.Environment["PATRONI_POSTGRESQL_DATA_DIR"] = _harness.DirectoryPath;
        File.Delete(_harness.File);
        AssertErrorMentions(_harness.File, await _harness.ReloadAsync());
    }

    [Fact]
    public Task Refuses_WhenAPasswordFileIsAFifo()
    {
        var fifo = Path.Combine(_harness.DirectoryPath, "fifo");
        Fifo.Create(fifo);
        return AssertRefusedAsync($"etcd3: {{username: a, password_file: '{fifo}'}}", "etcd3.password_file");
    }

    private static void AssertErrorMentions(string setting, string error)
    {
        Assert.Contains(setting, error, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, error, StringComparison.Ordinal);
    }

    private async Task AssertRefusedAsync(string patch, string setting)
    {
        _harness.Write(patch);
        AssertErrorMentions(setting, await _harness.ValidateAsync());
        AssertErrorMentions(setting, await _harness.StartAsync());
        AssertErrorMentions(setting, await _harness.ReloadAsync());
    }
}
