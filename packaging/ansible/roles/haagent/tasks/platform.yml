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

# Since 2.17, no module runs on the only Python that has dnf's bindings there, so this check cannot use the facts.
- name: Look for RHEL 8
  ansible.builtin.raw: grep -qs platform:el8 /etc/os-release
  register: _haagent_el8
  changed_when: false
  failed_when: false
  check_mode: false
  when: ansible_version.full is version('2.17', '>=')

- name: Check that this Ansible can manage the host
  ansible.builtin.assert:
    that: _haagent_el8.rc | default(1) != 0
    fail_msg: >-
      ansible-core {{ ansible_version.full }} cannot install packages on RHEL 8 and its rebuilds. Run the playbook with
      ansible-core 2.15 or 2.16. Nothing was changed.
    quiet: true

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
