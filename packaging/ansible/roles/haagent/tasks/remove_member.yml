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

- name: Find the commands for etcd
  ansible.builtin.include_tasks: host_commands.yml
  when: inventory_hostname in _haagent_with_etcd_data[:1]

- name: Stop the member
  when: _haagent_is_first
  vars:
    _haagent_awaited: "{{ _haagent_with_data | map(attribute='name') | list }}"
    _haagent_is_listed: "{{ haagent_remove in _haagent_listed | map(attribute='Member') }}"
  block:
    - name: Wait for the remaining members
      ansible.builtin.import_tasks: wait.yml

    # Unlike other modules, this one does not report a lost host as a fatal error.
    - name: Find out whether the host is reachable
      ansible.builtin.wait_for_connection:
        timeout: 15
      delegate_to: "{{ haagent_remove }}"
      failed_when: false
      check_mode: false
      register: _haagent_leaving_connection

    - name: Read what the role has set up on the host
      ansible.builtin.slurp:
        src: "{{ _haagent_state_dir }}/host.json"
      delegate_to: "{{ haagent_remove }}"
      failed_when: false
      register: _haagent_leaving_file
      when: "'timed out' not in _haagent_leaving_connection.msg | default('')"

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
      ansible.builtin.import_tasks: stop_member.yml
      delegate_to: "{{ haagent_remove }}"

# The command refuses the removal if the remaining members would have no quorum.
- name: Remove the host from etcd
  ansible.builtin.command: /usr/bin/haagent remove-host {{ haagent_remove }} --prepared --yes
  register: _haagent_etcd_removed
  changed_when: _haagent_etcd_removed.stdout != ''
  when: inventory_hostname in _haagent_with_etcd_data[:1]

- name: Clean up the host
  ansible.builtin.import_tasks: clean_host.yml
  delegate_to: "{{ haagent_remove }}"
  when: _haagent_is_first and _haagent_leaving_record | length > 0

- name: Update the remaining hosts
  ansible.builtin.include_tasks: apply.yml
  when: not ansible_check_mode
