---
- name: Create the directories of PgBouncer
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: postgres
    mode: "0755"
  loop: [/etc/pgbouncer, /etc/pgbouncer/leader]

- name: Read the version of PgBouncer
  ansible.builtin.command: pgbouncer --version
  register: _haagent_pooler_version
  changed_when: false
  check_mode: false

# The agent maintains the addresses in this file, so it is written only if the list of databases has changed.
- name: List the databases that follow the leader
  when: _haagent_host.pooled_databases != _haagent_pooled_databases
  block:
    - name: Look up the leader
      ansible.builtin.command: "{{ _haagent_ctl }} dsn"
      register: _haagent_dsn
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Write the databases that follow the leader
      ansible.builtin.template:
        src: databases.ini.j2
        dest: /etc/pgbouncer/leader/databases.ini
        owner: postgres
        group: postgres
        mode: "0640"
      notify: Reload PgBouncer

- name: Write the settings of PgBouncer
  ansible.builtin.import_tasks: pgbouncer_settings.yml

- name: Enable PgBouncer
  ansible.builtin.systemd:
    name: pgbouncer
    enabled: true
  register: _haagent_service
  changed_when: >-
    [_haagent_service, _haagent_ca_installed, _haagent_issued] | select('changed') | list | length > 0
    or 'pgbouncer' in _haagent_host.unapplied or 'pgbouncer' not in _haagent_host.active
  notify: Reload PgBouncer

- name: Apply the settings of PgBouncer
  ansible.builtin.meta: flush_handlers
