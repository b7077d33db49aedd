---
# Ansible reports a play without hosts as a success. This play connects to no host.
- name: Check the list of lost hosts
  hosts: "{{ haagent_group | default('haagent') }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check that a host remains # noqa: run-once[task]
      ansible.builtin.assert:
        that: ansible_play_hosts is not subset((haagent_lost | default('')).split(','))
        fail_msg: haagent_lost names every host of the play. Omit the host that has survived. Nothing was changed.
        quiet: true
      run_once: true

- name: Make the only surviving member writable
  hosts: "{{ haagent_group | default('haagent') }}:!{{ haagent_lost | default('localhost') | replace(',', ':!') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the role
      ansible.builtin.import_role:
        name: haagent.cluster.haagent
        tasks_from: recover
      vars:
        ansible_pipelining: true
