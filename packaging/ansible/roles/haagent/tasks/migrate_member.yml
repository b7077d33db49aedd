---
- name: Exchange this member's agent
  when:
    - inventory_hostname == _haagent_turn
    - ansible_play_hosts == ansible_play_hosts_all
    - not ansible_play_hosts | map('extract', hostvars) | selectattr('_haagent_exchange_failed', 'defined') | list
  any_errors_fatal: false
  block:
    # One command keeps the gap in the health checks short.
    - name: Stop the old agent and start the new one # noqa: command-instead-of-module
      ansible.builtin.shell: |
        systemctl disable {{ _haagent_old_service | quote }} && systemctl enable {{ _haagent_new_service | quote }} &&
        systemctl stop {{ _haagent_old_service | quote }} && systemctl start {{ _haagent_new_service | quote }}
      changed_when: true

    # Up to PostgreSQL 14, the running server may have its stats_temp_directory in one of these directories.
    - name: Restore the runtime directories that systemd has removed with Patroni's service
      ansible.builtin.file:
        path: /run/{{ item }}
        state: directory
        owner: "{{ _haagent_patroni.status.User }}"
        mode: u+rwx
      loop: "{{ _haagent_patroni.status.RuntimeDirectory | default('') | split }}"

    - name: Wait until the new agent manages the member
      ansible.builtin.command: "{{ _haagent_ctl }} list --extended --format json"
      register: _haagent_list
      until: _haagent_identity.name in _haagent_migrated
      retries: 30
      delay: 2
      changed_when: false

  rescue:
    - name: Start the old agent again # noqa: command-instead-of-module
      ansible.builtin.shell: systemctl disable --now {{ _haagent_new_service | quote }}; systemctl enable --now {{ _haagent_old_service | quote }}
      changed_when: true

    # Both agents can share a cluster, so the pause can end without the remaining exchanges.
    - name: Skip the other members
      ansible.builtin.set_fact:
        _haagent_exchange_failed: true
