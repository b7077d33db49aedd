---
# Removes the member whose name or peer URL is _haagent_etcd_pattern, with the command _haagent_etcd_remote.
- name: Look up the member of etcd
  ansible.builtin.command: "{{ _haagent_etcd_remote }} member list"
  register: _haagent_etcd_list
  changed_when: false
  check_mode: false

- name: Remove the member from etcd
  ansible.builtin.command: "{{ _haagent_etcd_remote }} member remove {{ item[0] }}"
  loop: "{{ _haagent_etcd_list.stdout_lines | default([]) | map('split', ', ') | select('contains', _haagent_etcd_pattern) | list }}"
  register: _haagent_etcd_removed
  until: "'unhealthy cluster' not in _haagent_etcd_removed.stderr"
  retries: 15
  delay: 2
  changed_when: true
