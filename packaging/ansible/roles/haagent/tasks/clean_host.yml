---
# Deletes the secrets of the host that _haagent_leaving_record describes, and its data if haagent_delete_data is set.
# The record stays, so that a later run can delete the data.
- name: Kill etcd # noqa: command-instead-of-shell
  ansible.builtin.shell: "{{ _haagent_kill_etcd }}"
  changed_when: false
  when: "'etcd' in _haagent_leaving_record.components"

- name: Disable etcd
  ansible.builtin.systemd:
    name: etcd
    state: stopped
    enabled: false
  register: _haagent_stopped
  failed_when: _haagent_stopped is failed and 'Could not find the requested service' not in _haagent_stopped.msg
  when: "'etcd' in _haagent_leaving_record.components"

- name: Delete the secrets and the data of etcd
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: >-
    {{ [_haagent_etcd_dir, _haagent_state_dir ~ '/secrets.json', '/etc/haagent/etcd-initial.env', '/etc/haagent/tls',
        '/var/lib/haagent-backup/.ssh', _haagent_recovery_file]
       + (['/etc/haagent/haagent.yml', '/etc/haagent/passwords', _haagent_home ~ '/pgpass', _haagent_source_config]
          if 'haagent' in _haagent_leaving_record.installed else [])
       + (['/etc/pgbouncer/userlist.txt'] if 'pgbouncer' in _haagent_leaving_record.installed else [])
       + (['/etc/pgbackrest/pgbackrest.conf', '/etc/pgbackrest/id_ecdsa'] if 'pgbackrest' in _haagent_leaving_record.installed else []) }}

# A later cluster on this host counts its recoveries from the beginning.
- name: Delete the data of abandoned etcd clusters
  ansible.builtin.shell:
    cmd: rm -r {{ _haagent_etcd_dir }}.before-*
    removes: "{{ _haagent_etcd_dir }}.before-*"

- name: Delete the data
  when: haagent_delete_data != '' and 'haagent' in _haagent_leaving_record.components
  block:
    - name: Find the data
      ansible.builtin.import_tasks: find_data.yml

    - name: Delete the data directory and the WAL
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: "{{ _haagent_found_data.results | default([]) | map(attribute='files', default=[]) | flatten | map(attribute='path') | list }}"
