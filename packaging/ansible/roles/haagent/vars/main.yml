---
# Paths and commands.
_haagent_state_dir: /var/lib/haagent-ansible
_haagent_etcd_dir: /var/lib/etcd/haagent
_haagent_data_dir: "{{ haagent_data_dir.rstrip('/') or _haagent_home ~ '/' ~ haagent_cluster ~ '/data' }}"
_haagent_wal_dir: "{{ haagent_wal_dir.rstrip('/') }}"
_haagent_crl_file: /etc/haagent/tls/revoked.crl
_haagent_source_config: /etc/haagent/source-repository.conf
_haagent_ca_file: /etc/haagent/tls/ca.crt
_haagent_member_pem: /etc/haagent/tls/member.pem
_haagent_pooler_pem: /etc/haagent/tls/pgbouncer.pem
_haagent_package_source: >-
  {{ haagent_package or query('ansible.builtin.fileglob', role_path ~ '/files/' ~ _haagent_package_pattern) | join }}
_haagent_package_name: haagent{{ _haagent_package_pattern | splitext | last }}
_haagent_ctl: haagentctl -c /etc/haagent/haagent.yml
_haagent_psql: >-
  runuser -u postgres -- {{ _haagent_bin_dir }}/psql -XAt -h /run/postgresql -p {{ _haagent_ports.postgresql }}
_haagent_etcdctl: /usr/local/sbin/haagent-etcdctl
_haagent_rollout_options: --drain-time {{ haagent_drain_time }} --force --reason Ansible
# The role drains a member to stop its agent, and leaves etcd running meanwhile.
_haagent_drain_options: "{{ _haagent_rollout_options }} --allow-quorum-loss"
_haagent_retries: "{{ haagent_timeout | int // 2 }}"
# Stops an etcd whose data is abandoned. Without a quorum it can ignore SIGTERM, and systemd would wait for 90 s. The
# pending stop keeps systemd from restarting it. Both "kill" and "reset-failed" fail if it has already ended.
_haagent_kill_etcd: |-
  systemctl stop --no-block etcd
  systemctl kill --signal KILL etcd || true
  systemctl stop etcd
  systemctl reset-failed etcd || true

# The hosts. tasks/inspect.yml sets _haagent_hosts, _haagent_members and _haagent_etcd_members.
_haagent_host: "{{ _haagent_hosts[inventory_hostname] }}"
_haagent_is_member: "{{ haagent_postgresql | bool }}"
_haagent_is_first: "{{ inventory_hostname == _haagent_members[0] }}"
_haagent_is_etcd: "{{ inventory_hostname in _haagent_etcd_members }}"
_haagent_addresses: "{{ _haagent_members | sort | map('extract', _haagent_hosts, 'address') | list }}"
_haagent_etcd_addresses: "{{ _haagent_etcd_members | sort | map('extract', _haagent_hosts, 'address') | list }}"
_haagent_with_data: "{{ _haagent_hosts.values() | selectattr('system_id') | list }}"
_haagent_with_etcd_data: "{{ _haagent_hosts.values() | selectattr('has_etcd_data') | map(attribute='name') | list }}"
# Until PostgreSQL has data, an interrupted first run may have left etcd without a quorum.
_haagent_etcd_is_new: "{{ not _haagent_with_etcd_data or not _haagent_with_data }}"
_haagent_leaving: "{{ [haagent_remove] if haagent_remove is defined else [] }}"
_haagent_versions: "{{ [_haagent_version, haagent_postgresql_version] | select | map('string') | unique | list }}"
_haagent_has_selinux: "{{ ansible_facts.os_family == 'RedHat' and ansible_facts.selinux.status | default('') == 'enabled' }}"
_haagent_interface: >-
  {{ ansible_facts.values() | select('mapping') | selectattr('ipv4.address', 'defined')
     | selectattr('ipv4.address', '==', _haagent_host.address) | map(attribute='device') | first }}

# The last recovery from a lost quorum. A returned host has missed it, so its etcd belongs to the abandoned cluster.
_haagent_recovery_file: "{{ _haagent_state_dir }}/recovery.json"
_haagent_recovery: "{{ _haagent_hosts.values() | map(attribute='recovery') | sort(attribute='number') | last }}"
_haagent_recovered: >-
  {{ _haagent_hosts.values() | selectattr('recovery.number', '==', _haagent_recovery.number) | map(attribute='name') | list }}
_haagent_returned: >-
  {{ (_haagent_with_etcd_data + _haagent_with_data | map(attribute='name') | list) | difference(_haagent_recovered) }}

# The members, as tasks/wait.yml has last listed them.
_haagent_listed: "{{ (_haagent_list.stdout or '[]') | from_json }}"
_haagent_running: "{{ _haagent_listed | selectattr('State', 'in', ['running', 'streaming', 'in archive recovery']) | list }}"
_haagent_leader: "{{ _haagent_running | selectattr('Role', 'search', 'Leader') | map(attribute='Member') | join }}"

_haagent_default_ports:
  postgresql: 5432
  api: 8008
  web: 8080
  pgbouncer: 6432
  write: 5000
  read: 5001
  direct: 5002
  stats: 7000
  etcd: 2379
  etcd_peer: 2380
_haagent_ports: "{{ _haagent_default_ports | combine(haagent_ports) }}"

# The components of this host, with the names of their ports.
_haagent_all_components:
  - {name: etcd, wanted: "{{ _haagent_is_etcd }}", ports: [etcd, etcd_peer]}
  - {name: haagent, wanted: "{{ _haagent_is_member }}", ports: [postgresql, api]}
  - {name: web, wanted: "{{ _haagent_is_member and haagent_web | bool }}", ports: [web]}
  - {name: pgbouncer, wanted: "{{ _haagent_is_member and haagent_pgbouncer | bool }}", ports: [pgbouncer]}
  - name: haproxy
    wanted: "{{ _haagent_is_member and haagent_haproxy | bool }}"
    ports: "{{ ['write', 'read', 'stats'] + (['direct'] if haagent_pgbouncer | bool else []) }}"
  - {name: pgbackrest, wanted: "{{ _haagent_is_member and haagent_backup | length > 0 }}", ports: []}

# Whether each variable that clients or the data depend on is turned on. Only an explicit value turns one off.
_haagent_services:
  haagent_pgbouncer: "{{ haagent_pgbouncer | bool }}"
  haagent_haproxy: "{{ haagent_haproxy | bool }}"
  haagent_web: "{{ haagent_web | bool }}"
  haagent_watchdog: "{{ haagent_watchdog | bool }}"
  haagent_floating_ip: "{{ haagent_floating_ip | length > 0 }}"
  haagent_backup: "{{ haagent_backup | length > 0 }}"

# What the role has claimed on this host. The fixed values cannot change once the host has data.
_haagent_record:
  components: "{{ _haagent_components }}"
  # Also lists the components that have been turned off, so that the removal of the host deletes their secrets too.
  installed: "{{ (_haagent_host.record.installed | default([]) + _haagent_components) | unique | sort }}"
  ports: "{{ _haagent_wanted_ports }}"
  services: "{{ _haagent_services | dict2items | selectattr('value') | map(attribute='key') | list }}"
  fixed:
    haagent_cluster: "{{ haagent_cluster }}"
    inventory_hostname: "{{ inventory_hostname }}"
    haagent_address: "{{ _haagent_host.address }}"
    haagent_data_dir: "{{ _haagent_data_dir }}"
    haagent_wal_dir: "{{ _haagent_wal_dir }}"
    haagent_dcs: "{{ haagent_dcs | reject('==', 'namespace') | join or 'unset' }}"
    haagent_ports.postgresql: "{{ _haagent_ports.postgresql | string }}"
    haagent_ports.api: "{{ _haagent_ports.api | string }}"
    haagent_ports.etcd: "{{ _haagent_ports.etcd | string }}"
    haagent_ports.etcd_peer: "{{ _haagent_ports.etcd_peer | string }}"

# Ansible forgets the notified handlers when a run is interrupted. Each reload or restart therefore touches
# NAME.applied, and the next run repeats it if one of these files is newer.
_haagent_inputs:
  etcd: [/etc/haagent/etcd.env, /etc/haagent/tls/etcd-ca.crt, /etc/systemd/system/etcd.service.d/haagent.conf]
  haagent: [/etc/haagent/haagent.yml]
  haagent-unit: [/etc/systemd/system/haagent.service.d/ansible.conf]
  pgbouncer:
    - /etc/pgbouncer/pgbouncer.ini
    - /etc/pgbouncer/userlist.txt
    - /etc/pgbouncer/hba.conf
    - "{{ _haagent_ca_file }}"
    - "{{ _haagent_member_pem }}"
    - "{{ _haagent_pooler_pem }}"
  haproxy: [/etc/haproxy/haproxy.cfg, "{{ _haagent_ca_file }}"]

# The login rules for direct clients, and for those of HAProxy and PgBouncer.
_haagent_has_proxies: "{{ haagent_pgbouncer | bool or haagent_haproxy | bool }}"
_haagent_default_pg_hba: [hostssl all all samenet scram-sha-256]
_haagent_default_proxy_logins: [{database: all, user: all, method: scram-sha-256}]
_haagent_pg_hba: "{{ haagent_pg_hba | default(_haagent_default_pg_hba) }}"
_haagent_proxy_logins: >-
  {{ [{'method': 'scram-sha-256'}] | product(haagent_proxy_logins | default(_haagent_default_proxy_logins)) | map('combine') | list }}

# Credentials. etcd takes the common name of a client certificate as the user's name.
_haagent_common_name: haagent-{{ haagent_cluster }}
_haagent_own_users: [postgres, replicator, rewinder, operator]
_haagent_passwords: "{{ _haagent_secrets.passwords }}"
# The agents log in to PgBouncer's console with the certificates of their poolers.
_haagent_console_users: "{{ _haagent_members | sort | map('regex_replace', '^', 'pooler-') | list }}"
_haagent_generated_users: "{{ haagent_users | rejectattr('password', 'defined') | map(attribute='name') | list }}"
_haagent_ca_paths:
  certificate: "{{ haagent_ca_certificate and [_haagent_inventory_dir, haagent_ca_certificate | expanduser] | path_join }}"
  key: "{{ haagent_ca_key and [_haagent_inventory_dir, haagent_ca_key | expanduser] | path_join }}"
_haagent_ca:
  certificate: >-
    {{ lookup('ansible.builtin.file', _haagent_ca_paths.certificate) if haagent_ca_certificate else _haagent_secrets.ca.certificate }}
  key: "{{ lookup('ansible.builtin.file', _haagent_ca_paths.key) if haagent_ca_key else _haagent_generated_key }}"
_haagent_stored_secrets: "{{ ansible_play_hosts | map('extract', hostvars, ['_haagent_info', 'secrets']) | list }}"
_haagent_certificates:
  # HAProxy can pass a client to any member, so each member's certificate has the names of all.
  - path: "{{ _haagent_member_pem }}"
    component: haagent
    owner: postgres
    common_name: "{{ _haagent_common_name }}"
    names: "{{ (_haagent_addresses + _haagent_members + haagent_certificate_names + [haagent_floating_ip, 'localhost']) | select | list }}"
  # PostgreSQL accepts this common name only while the host is a member. A rule for the host's address would not work,
  # because PostgreSQL sees only HAProxy's address.
  - {path: "{{ _haagent_pooler_pem }}", component: pgbouncer, owner: postgres, common_name: "pooler-{{ inventory_hostname }}", names: [pooler.invalid]}
  - {path: /etc/haagent/tls/etcd.pem, component: etcd, owner: etcd, common_name: etcd, names: ["{{ _haagent_host.address }}"]}
  - {path: /etc/haagent/tls/etcd-root.pem, component: etcd, owner: root, common_name: root, names: [root.invalid]}
_haagent_due_certificates: >-
  {{ _haagent_certificates | selectattr('component', 'in', _haagent_components) | list
     | haagent.cluster.due_certificates(_haagent_host.certificates, _haagent_ca, _haagent_revocation_lists, haagent_renew_certificates | bool) }}
_haagent_revocation_lists: "{{ _haagent_hosts.values() | map(attribute='revocation_list') | list }}"

# The certificates of all hosts by their paths, before this run and as it has issued them.
_haagent_old_files: "{{ _haagent_hosts.values() | map(attribute='certificates') | list }}"
_haagent_new_files: "{{ ansible_play_hosts | map('extract', hostvars, '_haagent_new_certificates') | list }}"

_haagent_dynamic_config: >-
  {{ lookup('ansible.builtin.template', 'dynamic.yml.j2') | from_yaml
     | combine({'postgresql': {'parameters': haagent_parameters}}, haagent_dynamic_config, recursive=true) }}
# Only a new cluster gets the short timing, and only through bootstrap.dcs, so no later run changes it. Another DCS may
# need a longer lease, and a watchdog would reset the host after a stall of five seconds.
_haagent_short_timing: {ttl: 10, loop_wait: 2, retry_timeout: 4}
_haagent_agent_configs: "{{ _haagent_members | map('extract', hostvars, ['_haagent_info', 'agent_config']) | select | list }}"
_haagent_has_short_timing: >-
  {{ not (haagent_dcs or haagent_watchdog | bool or _haagent_short_timing | select('in', _haagent_dynamic_config) | list)
     and (_haagent_agent_configs | map('from_yaml') | map(attribute='bootstrap.dcs.ttl', default=0) | select('==', 10) | list | length > 0
          or not (_haagent_agent_configs or _haagent_with_data)) }}
_haagent_initial_timing: "{{ _haagent_short_timing if _haagent_has_short_timing | bool else {} }}"
_haagent_has_scripts: >-
  {{ [haagent_local_config, haagent_dynamic_config, haagent_parameters] | to_json(vault_to_text=true)
     is search('(callbacks|before_stop|pre_promote|post_bootstrap|post_init|command)":') }}
_haagent_max_connections: "{{ _haagent_dynamic_config.postgresql.parameters.max_connections }}"

# For each database, a server has a pool from every member, and its own host's pool for reads. The reserve is for
# superusers, the agent and direct clients.
_haagent_pooled_databases: "{{ haagent_databases | map(attribute='name') | list or ['postgres'] }}"
_haagent_pool_count: "{{ (_haagent_members | length + 1) * _haagent_pooled_databases | length }}"
_haagent_reserved_connections: 20
_haagent_pool_limit: "{{ [_haagent_running_limit | int, _haagent_max_connections | int] | min - _haagent_reserved_connections }}"
_haagent_pool_share: "{{ [_haagent_pool_limit | int // _haagent_pool_count | int, 2] | max }}"
_haagent_pooler_prepares: "{{ _haagent_pooler_version.stdout.split()[1] is version('1.21', '>=') }}"
_haagent_running_limit: "{{ _haagent_limit.stdout | default(_haagent_max_connections, true) }}"

# The members can share a backup directory only if postgres has the same user ID on all of them.
_haagent_shares_backup_path: "{{ _haagent_is_member and 'path' in haagent_backup and 'host' not in haagent_backup }}"
_haagent_uids: "{{ _haagent_members | map('extract', _haagent_hosts, 'uids') | list }}"
_haagent_free_uids: "{{ range(500, 1000) | reject('in', _haagent_uids | map('dict2items') | flatten | map(attribute='value') | list) | list }}"
# A copy must be able to read the repository of its source.
_haagent_uid: >-
  {{ (_haagent_uids | selectattr('postgres', 'defined') | map(attribute='postgres') | list
      + _haagent_hosts.values() | map(attribute='source_owner') | select | list + _haagent_free_uids) | first }}
_haagent_can_create_user: "{{ 'postgres' not in _haagent_host.uids and _haagent_uid | int not in _haagent_host.uids.values() }}"

_haagent_backup_path: "{{ haagent_backup.path | default('/var/lib/haagent-backup/repository') }}"
_haagent_is_copying: "{{ haagent_copy_from | length > 0 and _haagent_with_data | length == 0 }}"
_haagent_source_command: pgbackrest --config={{ _haagent_source_config }} --stanza={{ haagent_copy_from.cluster }}
_haagent_inventory_dir: "{{ inventory_dir | default(lookup('ansible.builtin.env', 'PWD'), true) }}"
_haagent_client_ca: "{{ _haagent_inventory_dir }}/{{ haagent_cluster }}-ca.crt"
_haagent_client_passwords: "{{ _haagent_inventory_dir }}/{{ haagent_cluster }}.pgpass"
_haagent_details_file: "{{ _haagent_inventory_dir }}/{{ haagent_cluster }}-connections.txt"
_haagent_generated_key_file: "{{ _haagent_inventory_dir }}/{{ haagent_cluster }}-ca.key"
_haagent_specs: "{{ (lookup('ansible.builtin.file', role_path ~ '/meta/argument_specs.yml') | from_yaml).argument_specs }}"

# The record of the host that is being removed. It is empty if the host is lost or belongs to another cluster.
_haagent_leaving_host: "{{ haagent_remove | default(inventory_hostname) }}"
_haagent_leaving_record: >-
  {{ [_haagent_leaving_file] | selectattr('content', 'defined') | map(attribute='content') | map('b64decode') | map('from_json')
     | selectattr('fixed.haagent_cluster', '==', haagent_cluster) | selectattr('fixed.inventory_hostname', '==', _haagent_leaving_host)
     | first | default({}) }}

# Upgrades and migrations, in which the agent's settings may come from its environment.
_haagent_with_environment: systemd-run --quiet --pipe --wait --collect --property EnvironmentFile=-/etc/haagent/haagent.env
_haagent_identities: >-
  {{ ansible_play_hosts | map('extract', hostvars) | selectattr('_haagent_identity', 'defined') | map(attribute='_haagent_identity') | list }}
_haagent_leader_last: "{{ _haagent_identities | sort(attribute='is_leader') | map(attribute='host') | list }}"
_haagent_patroni_file: >-
  {{ haagent_patroni_config or _haagent_patroni.status.ExecStart | default('') | regex_search('/[^ ]+[.]ya?ml') or '' }}
