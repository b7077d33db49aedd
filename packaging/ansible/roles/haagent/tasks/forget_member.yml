---
# The cluster would retain WAL for the member, and refuse rollouts, for member_slots_ttl. All other members are running
# now, and dynamic_config.yml restores the setting.
- name: Let the slots of absent members expire
  ansible.builtin.command: "{{ _haagent_ctl }} edit-config --set member_slots_ttl=1 --force --quiet --reason Ansible"
  changed_when: true

- name: Forget that the member was drained
  ansible.builtin.command: "{{ _haagent_ctl }} undrain {{ haagent_cluster }} {{ haagent_remove }} --force --reason Ansible"
  register: _haagent_undrained
  changed_when: _haagent_undrained.rc == 0
  failed_when: _haagent_undrained.rc != 0 and 'has no member' not in _haagent_undrained.stderr

- name: Wait until the leader has forgotten the member
  ansible.builtin.command: "{{ _haagent_ctl }} why"
  register: _haagent_why
  until: "'member_missing' not in _haagent_why.stdout"
  retries: "{{ _haagent_retries }}"
  delay: 2
  changed_when: false
  failed_when: false
