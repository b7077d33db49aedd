---
- name: Wait until the leader and the members are running
  ansible.builtin.command: "{{ _haagent_ctl }} list --extended --format json"
  register: _haagent_list
  until:
    - _haagent_leader != ''
    - _haagent_running | map(attribute='Member') | list is superset(_haagent_awaited)
    - _haagent_absent | default('') not in _haagent_listed | map(attribute='Member')
  retries: "{{ 1 if ansible_check_mode else _haagent_retries }}"
  delay: 2
  changed_when: false
  check_mode: false
  ignore_errors: true

- name: Report why the cluster is not ready
  ansible.builtin.include_tasks: report_failure.yml
  when: _haagent_list is failed
