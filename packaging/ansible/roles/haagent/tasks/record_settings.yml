---
- name: Record the role's part of the dynamic configuration
  ansible.builtin.copy:
    content: "{{ _haagent_recorded | to_nice_json(vault_to_text=true) }}\n"
    dest: "{{ _haagent_state_dir }}/dynamic.json"
    mode: "0600"
  diff: false
  no_log: true
  when: _haagent_info.dynamic_config != _haagent_recorded
