---
- name: Identify the operating system
  ansible.builtin.import_tasks: platform.yml

- name: Fetch HaAgent's package
  ansible.builtin.import_tasks: fetch_package.yml

- name: Upgrade the members
  when: _haagent_is_member
  vars:
    _haagent_ctl: "{{ _haagent_with_environment }} /usr/bin/haagentctl -c /etc/haagent/haagent.yml"
  block:
    - name: Identify the members
      ansible.builtin.import_tasks: identify.yml

    - name: Upgrade one member at a time, the leader last
      ansible.builtin.include_tasks: upgrade_member.yml
      loop: "{{ _haagent_leader_last }}"
      loop_control:
        loop_var: _haagent_turn
