---
- name: Set up the watchdog
  ansible.builtin.include_tasks: watchdog.yml
  when: haagent_watchdog | bool

- name: Create the directories of the member
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    owner: "{{ item.owner }}"
    group: postgres
    mode: "{{ item.mode }}"
  loop:
    # The agent keeps files next to the data directory and next to the WAL.
    - {path: "{{ _haagent_data_dir | dirname }}", owner: postgres, mode: u+rwx}
    - {path: "{{ (_haagent_wal_dir or _haagent_data_dir) | dirname }}", owner: postgres, mode: u+rwx}
    - {path: /etc/haagent/passwords, owner: root, mode: "0750"}

- name: Write the missing password files
  ansible.builtin.import_tasks: passwords.yml
  vars:
    _haagent_password_names: "{{ _haagent_passwords | reject('in', _haagent_info.passwords) | list }}"

- name: Prepare the copy of another cluster
  ansible.builtin.include_tasks: copy_source.yml
  when: _haagent_is_copying

- name: Set up PgBouncer
  ansible.builtin.include_tasks: pgbouncer.yml
  when: haagent_pgbouncer | bool

# The agent is about to drop their login rules, and haagent_pg_hba would then take their clients for members.
- name: Stop the proxies if both are turned off
  ansible.builtin.import_tasks: stop_proxies.yml
  when: not _haagent_has_proxies | bool

- name: Set up the agent
  ansible.builtin.import_tasks: agent.yml

- name: Create the users and databases
  ansible.builtin.import_tasks: users.yml

# Between the previous task and this one, replicas keep their connections but cannot open new ones.
- name: Write the changed password files
  ansible.builtin.import_tasks: passwords.yml
  vars:
    _haagent_password_names: "{{ _haagent_passwords | select('in', _haagent_info.passwords) | sort(reverse=true) }}"

- name: Wait for all members
  ansible.builtin.import_tasks: wait.yml
  vars:
    _haagent_awaited: "{{ _haagent_members }}"

# An agent notices a changed file only after up to two seconds, and the next tasks send it requests.
- name: Wait until the agent accepts the operator's new password
  ansible.builtin.command: "{{ _haagent_ctl }} reload {{ haagent_cluster }} {{ inventory_hostname }} --force"
  register: _haagent_reloaded
  until: _haagent_reloaded.rc == 0 and 'status code=401' not in _haagent_reloaded.stdout
  retries: "{{ _haagent_retries }}"
  delay: 2
  changed_when: false
  when: _haagent_info.passwords.get('operator', _haagent_passwords.operator) != _haagent_passwords.operator

- name: Release the slot of the removed member
  ansible.builtin.command: "{{ _haagent_ctl }} forget {{ haagent_remove }} --force --reason Ansible"
  register: _haagent_forgotten
  until: "'is still listed' not in _haagent_forgotten.stderr"
  retries: "{{ _haagent_retries }}"
  delay: 2
  changed_when: _haagent_forgotten.rc == 0
  failed_when: _haagent_forgotten.rc != 0 and 'has no member' not in _haagent_forgotten.stderr
  when: _haagent_is_first and haagent_remove is defined and not ansible_check_mode

- name: Set up HAProxy
  ansible.builtin.include_tasks: haproxy.yml
  when: haagent_haproxy | bool

- name: Create the stanza of pgBackRest
  ansible.builtin.command: runuser -u postgres -- pgbackrest --stanza={{ haagent_cluster }} --log-level-console=info stanza-create
  register: _haagent_stanza
  changed_when: _haagent_stanza.rc == 0 and 'already exists' not in _haagent_stanza.stdout
  # pgBackRest exits with 50 if a running backup holds the lock of the stanza.
  failed_when: _haagent_stanza.rc not in [0, 50]
  when: haagent_backup | length > 0 and inventory_hostname == _haagent_leader

- name: Apply the dynamic configuration
  ansible.builtin.import_tasks: dynamic_config.yml

# PostgreSQL checks its rules only for a new connection, so a revoked user could go on logging in to an existing pool.
- name: Renew the server connections of PgBouncer
  ansible.builtin.command: >-
    runuser -u postgres -- {{ _haagent_bin_dir }}/psql -X -c RECONNECT
    'host={{ _haagent_host.address }} port={{ _haagent_ports.pgbouncer }} dbname=pgbouncer user=pooler-{{ inventory_hostname }}
    sslmode=verify-full sslrootcert={{ _haagent_ca_file }} sslcert={{ _haagent_pooler_pem }} sslkey={{ _haagent_pooler_pem }}'
  changed_when: true
  when: haagent_pgbouncer | bool and 'pgbouncer' in _haagent_host.applied and _haagent_configured is changed

- name: Identify the present leader
  ansible.builtin.include_tasks: identify.yml
  when: not ansible_check_mode and _haagent_members | map('extract', hostvars, '_haagent_needs_restart') is any

- name: Restart the services whose unit has changed, the leader last
  ansible.builtin.include_tasks: agent_restart.yml
  loop: "{{ _haagent_leader_last }}"
  loop_control:
    loop_var: _haagent_turn
  when: hostvars[_haagent_turn]._haagent_needs_restart

- name: Enlarge the pools for a raised max_connections
  ansible.builtin.include_tasks: pgbouncer_settings.yml
  when: haagent_pgbouncer | bool and _haagent_running_limit | int < _haagent_max_connections | int

# The copy no longer needs the credentials of its source.
- name: Forget the repository of the source cluster
  ansible.builtin.file:
    path: "{{ _haagent_source_config }}"
    state: absent
  when: haagent_copy_from | length > 0

- name: Stop a proxy that the other one no longer needs
  ansible.builtin.import_tasks: stop_proxies.yml
  when: _haagent_has_proxies | bool

- name: Run the remaining handlers
  ansible.builtin.meta: flush_handlers

# The primary can hold the address on a network that does not deliver its packets, and its agent cannot notice that.
- name: Check that the floating IP address leads to the primary
  ansible.builtin.wait_for:
    host: "{{ haagent_floating_ip }}"
    port: "{{ _haagent_ports.postgresql }}"
    timeout: 30
    msg: >-
      The cluster is running, but {{ inventory_hostname }} cannot reach the floating IP address {{ haagent_floating_ip }}.
      If 'haagentctl doctor' finds no problem, the network does not let an address move between hosts, as in most clouds.
      Then set haagent_floating_ip to '', and run the playbook again.
  when: haagent_floating_ip | length > 0 and not ansible_check_mode

- name: Read the parameters that fit the host
  ansible.builtin.command: haagent --show-tuning /etc/haagent/haagent.yml
  register: _haagent_tuning
  changed_when: false
  failed_when: false
