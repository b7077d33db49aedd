---
- name: Read the agent's log
  ansible.builtin.command: journalctl --unit haagent --lines 15 --output cat
  register: _haagent_journal
  changed_when: false
  check_mode: false

- name: Stop because the cluster is not ready
  ansible.builtin.fail:
    msg: "{{ [_haagent_advice] + _haagent_journal.stdout_lines }}"
  vars:
    _haagent_advice: >-
      The cluster is not ready. The agents keep trying, and 'haagentctl doctor' names the cause. Correct it or let the
      base backup finish, and run the playbook again. This agent's log ends with:
