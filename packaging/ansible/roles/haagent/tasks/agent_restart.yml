---
- name: Restart this member
  when: inventory_hostname == _haagent_turn
  vars:
    _haagent_drains: "{{ _haagent_members | length > 1 }}"
  block:
    - name: Take the member out of service
      ansible.builtin.command: "{{ _haagent_ctl }} drain {{ haagent_cluster }} {{ inventory_hostname }} --force"
      changed_when: true
      when: _haagent_drains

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
      ansible.builtin.command: "{{ _haagent_ctl }} undrain {{ haagent_cluster }} {{ inventory_hostname }} --force"
      changed_when: true
      when: _haagent_drains

    - name: Record the restart
      ansible.builtin.file:
        path: "{{ _haagent_state_dir }}/haagent-unit.applied"
        state: touch
        mode: "0600"
