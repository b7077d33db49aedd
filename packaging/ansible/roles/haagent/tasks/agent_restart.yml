---
- name: Restart this member
  when: inventory_hostname == _haagent_turn
  vars:
    _haagent_drain_marker: "{{ _haagent_state_dir }}/drained"
  block:
    - name: Take the member out of service
      ansible.builtin.shell: >-
        {{ _haagent_ctl }} drain {{ inventory_hostname }} --allow-quorum-loss --dry-run
        && touch {{ _haagent_drain_marker }}
        && {{ _haagent_ctl }} drain {{ inventory_hostname }} {{ _haagent_drain_options }}
      changed_when: true
      when: _haagent_members | length > 1 and (' ' ~ inventory_hostname ~ ' is drained') not in _haagent_initial_table.stdout

    - name: Restart the agent and PostgreSQL
      ansible.builtin.systemd:
        name: haagent
        state: restarted
        daemon_reload: true

    - name: Wait for the member
      ansible.builtin.import_tasks: wait.yml
      vars:
        _haagent_awaited: "{{ _haagent_members }}"

    - name: Return the member to service
      ansible.builtin.shell:
        cmd: "{{ _haagent_ctl }} undrain {{ inventory_hostname }} --force --reason Ansible && rm {{ _haagent_drain_marker }}"
        removes: "{{ _haagent_drain_marker }}"

    - name: Record the restart
      ansible.builtin.file:
        path: "{{ _haagent_state_dir }}/haagent-unit.applied"
        state: touch
        mode: "0600"
