---
- name: Check that all variables are known
  ansible.builtin.assert:
    that: _haagent_unknown | length == 0
    fail_msg: >-
      These variables are unknown: {{ _haagent_unknown | join(', ') }}. Correct them, or give your own variables another
      prefix. 'ansible-doc --type role haagent.cluster.haagent' lists the known ones. Nothing was changed.
    quiet: true
  vars:
    _haagent_unknown: >-
      {{ query('ansible.builtin.varnames', '^haagent_') | difference(_haagent_specs.values() | map(attribute='options') | combine | list) }}

- name: Gather facts
  ansible.builtin.setup:
    gather_subset: [min, network]

- name: Check the operating system
  ansible.builtin.assert:
    that:
      - ansible_facts.os_family in ['Debian', 'RedHat']
      - ansible_facts.service_mgr == 'systemd'
      - ansible_facts.architecture in ['x86_64', 'aarch64']
    fail_msg: Only the Debian and Red Hat families are supported, with systemd, on amd64 or arm64.
    quiet: true

- name: Load the package names and paths
  ansible.builtin.include_vars: "{{ role_path }}/vars/{{ ansible_facts.os_family }}.yml"
