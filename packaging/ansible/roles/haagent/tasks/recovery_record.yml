---
- name: Save the state of the recovery
  ansible.builtin.copy:
    content: "{{ _haagent_saved | default({'number': _haagent_recovery.number, 'token': _haagent_recovery.token}) | to_json }}\n"
    dest: "{{ _haagent_recovery_file }}"
    mode: "0600"
