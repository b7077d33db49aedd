---
- name: Run the handlers
  ansible.builtin.meta: flush_handlers

- name: Wait for a leader
  ansible.builtin.import_tasks: wait.yml
  vars:
    _haagent_awaited: []
