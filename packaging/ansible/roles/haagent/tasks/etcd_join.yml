---
- name: Add this host to etcd
  when: inventory_hostname == _haagent_turn
  block:
    - name: Find the commands for etcd
      ansible.builtin.include_tasks: host_commands.yml

    - name: Start the new member of etcd
      ansible.builtin.command: >-
        /usr/bin/haagent join --prepared --yes
        {% for name in _haagent_with_etcd_data %}--etcd https://{{ _haagent_hosts[name].address }}:{{ _haagent_ports.etcd }} {% endfor %}
      changed_when: true

    - name: Record the start of the new member
      ansible.builtin.file:
        path: "{{ _haagent_state_dir }}/etcd.applied"
        state: touch
        mode: "0600"
      when: not _haagent_host.has_etcd_data
