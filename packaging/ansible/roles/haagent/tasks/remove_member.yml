---
- name: Check the name of the host
  ansible.builtin.assert:
    that:
      - haagent_remove in groups[haagent_group]
      - haagent_delete_data in ['', haagent_remove]
    fail_msg: >-
      haagent_remove must name a host that is still in the group {{ haagent_group }}, and haagent_delete_data, if it is
      set, the same host.
    quiet: true

- name: Validate the variables of the cluster
  ansible.builtin.validate_argument_spec:
    argument_spec: "{{ _haagent_specs.main.options }}"

- name: Inspect the remaining hosts
  ansible.builtin.import_tasks: inspect.yml

- name: Check the remaining hosts
  ansible.builtin.import_tasks: check.yml

- name: Check that the data stays on another host
  ansible.builtin.assert:
    that: _haagent_with_data | length > 0 and (_haagent_with_etcd_data | length > 0 or haagent_dcs | length > 0)
    fail_msg: No other host has the data of PostgreSQL or etcd. Add one with the playbook deploy first.
    quiet: true

- name: Stop the member
  when: _haagent_is_first
  vars:
    _haagent_awaited: "{{ _haagent_with_data | map(attribute='name') | list }}"
    _haagent_is_listed: "{{ haagent_remove in _haagent_listed | map(attribute='Member') }}"
  block:
    - name: Wait for the remaining members
      ansible.builtin.import_tasks: wait.yml

    - name: Read what the role has set up on the host
      ansible.builtin.slurp:
        src: "{{ _haagent_state_dir }}/host.json"
      delegate_to: "{{ haagent_remove }}"
      ignore_unreachable: true
      # Otherwise even an ignored unreachable host ends the play, and without an error.
      any_errors_fatal: false
      failed_when: false
      register: _haagent_leaving_file

    - name: Check that the host can be stopped, or is lost
      ansible.builtin.assert:
        that: _haagent_leaving_record | length > 0 or not (_haagent_is_listed or haagent_delete_data)
        fail_msg: >-
          {{ haagent_remove }} is unreachable or was not set up for this cluster, so it cannot be stopped or erased.
          Switch it off, wait until 'haagentctl list' omits it, and run the playbook without haagent_delete_data.
        quiet: true

    - name: Check whether the agent of the member is running
      ansible.builtin.command: systemctl show --property ActiveState --value haagent # noqa: command-instead-of-module
      delegate_to: "{{ haagent_remove }}"
      register: _haagent_leaving_service
      changed_when: false
      when: _haagent_is_listed

    # A stopped agent cannot be drained, but stays in the list for up to ttl.
    - name: Wait until the member key of a stopped agent has expired
      ansible.builtin.include_tasks: wait.yml
      vars:
        _haagent_absent: "{{ haagent_remove }}"
      when:
        - not ansible_check_mode
        - _haagent_is_listed
        - _haagent_leaving_service.stdout in ['deactivating', 'inactive', 'failed']

    - name: Drain the member
      ansible.builtin.command: "{{ _haagent_ctl }} drain {{ haagent_cluster }} {{ haagent_remove }} {{ _haagent_drain_options }}"
      changed_when: true
      when: _haagent_is_listed

    - name: Stop the services of the member
      ansible.builtin.systemd:
        name: "{{ item }}"
        state: stopped
        enabled: false
      delegate_to: "{{ haagent_remove }}"
      loop: "{{ ['haproxy', 'haagent', 'pgbouncer'] | select('in', _haagent_leaving_record.components | default([])) | list }}"

# etcd refuses the removal if the remaining members would have no quorum.
- name: Remove the host from etcd
  ansible.builtin.include_tasks: etcd_remove.yml
  vars:
    _haagent_etcd_remote: "{{ _haagent_etcdctl }}"
    _haagent_etcd_pattern: "{{ haagent_remove }}"
  when: inventory_hostname in _haagent_with_etcd_data[:1]

- name: Clean up the host
  when: _haagent_is_first and _haagent_leaving_record | length > 0
  delegate_to: "{{ haagent_remove }}"
  block:
    - name: Stop etcd
      ansible.builtin.systemd:
        name: etcd
        state: stopped
        enabled: false
      when: "'etcd' in _haagent_leaving_record.components"

    - name: Delete the secrets and the data of etcd
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop:
        - "{{ _haagent_etcd_dir }}"
        - "{{ _haagent_state_dir }}/secrets.json"
        - "{{ _haagent_state_dir }}/dynamic.json"
        - "{{ _haagent_home }}/pgpass"
        - /etc/haagent/etcd-initial.env
        - /etc/haagent/haagent.yml
        - /etc/haagent/passwords
        - /etc/haagent/tls

    - name: Delete the secrets of PgBouncer and pgBackRest
      ansible.builtin.file:
        path: /etc/{{ item }}
        state: absent
      loop: [pgbouncer/userlist.txt, pgbackrest/pgbackrest.conf, pgbackrest/id_ecdsa]
      when: item | dirname in _haagent_leaving_record.components

    - name: Delete the data directory
      ansible.builtin.file:
        path: "{{ _haagent_leaving_record.fixed.haagent_data_dir }}"
        state: absent
      when: haagent_delete_data == haagent_remove and 'haagent' in _haagent_leaving_record.components

- name: Update the remaining hosts
  ansible.builtin.include_tasks: apply.yml
  when: not ansible_check_mode
