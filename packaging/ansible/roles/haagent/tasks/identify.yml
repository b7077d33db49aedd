---
# In a cluster that comes from Patroni, the names of the members need not be those of the hosts.
- name: List the members
  ansible.builtin.command: "{{ _haagent_ctl }} list --extended --format json"
  register: _haagent_list
  changed_when: false
  check_mode: false

- name: Read the agent's settings
  ansible.builtin.command: >-
    {{ _haagent_with_environment }} /usr/bin/haagent --validate-config --ignore-listen-port --print /etc/haagent/haagent.yml
  register: _haagent_settings_text
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true

- name: Identify this member
  ansible.builtin.set_fact:
    _haagent_identity:
      host: "{{ inventory_hostname }}"
      name: "{{ _haagent_name }}"
      is_leader: "{{ _haagent_name == _haagent_leader }}"
  vars:
    _haagent_name: "{{ (_haagent_settings_text.stdout | regex_search('(?m)^name: .*') | from_yaml).name | string }}"
