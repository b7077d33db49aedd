---
- name: Check the names of the lost hosts
  ansible.builtin.assert:
    that: haagent_lost.split(',') is subset(groups[haagent_group]) and haagent_dcs | length == 0
    fail_msg: >-
      haagent_lost must name hosts of the group {{ haagent_group }}, separated by commas, and the cluster must use the
      role's own etcd. Nothing was changed.
    quiet: true

- name: Inspect the remaining hosts
  ansible.builtin.include_tasks: inspect.yml
  vars:
    _haagent_leaving: "{{ haagent_lost.split(',') }}"

- name: Check that exactly one member remains
  ansible.builtin.assert:
    that:
      - _haagent_with_data | length == 1
      - _haagent_with_etcd_data is subset([_haagent_with_data[0].name])
      - "'etcd' in _haagent_with_data[0].record.components"
    fail_msg: >-
      Exactly one host with PostgreSQL or etcd must remain, and it must have both. If several have survived, keep the
      one with the most WAL, stop haagent and etcd on the others, and name those in haagent_lost too. Nothing was changed.
    quiet: true

- name: Recover the surviving member
  ansible.builtin.include_tasks: recover_member.yml
  when: _haagent_host.system_id != ''
