---
- name: Add the PostgreSQL project's repositories
  when: haagent_pgdg | bool
  block:
    - name: Import the key of the repositories
      ansible.builtin.rpm_key:
        key: "{{ haagent_pgdg_url }}/yum/keys/PGDG-RPM-GPG-KEY-{{ 'AARCH64-' if ansible_facts.architecture == 'aarch64' else '' }}RHEL"

    - name: Install the package that describes the repositories
      ansible.builtin.dnf:
        name: "{{ haagent_pgdg_url }}/yum/reporpms/{{ _haagent_platform }}/pgdg-redhat-repo-latest.noarch.rpm"
      vars:
        _haagent_platform: EL-{{ ansible_facts.distribution_major_version }}-{{ ansible_facts.architecture }}

    - name: Disable the distribution's module, which would hide the packages
      ansible.builtin.command: dnf --assumeyes module disable postgresql
      register: _haagent_module
      changed_when: "'Nothing to do' not in _haagent_module.stdout"
      when: ansible_facts.distribution_major_version | int < 10

- name: Install the packages
  ansible.builtin.dnf:
    name: "{{ _haagent_packages }}"
    # That repository has etcd.
    enablerepo: "{{ ['pgdg-rhel*-extras'] if haagent_pgdg | bool else [] }}"
  register: _haagent_dnf
  failed_when: _haagent_dnf is failed and 'nothing provides libssh2' not in _haagent_dnf.msg | default('')

- name: Check that pgBackRest has found libssh2
  ansible.builtin.assert:
    that: "'nothing provides libssh2' not in _haagent_dnf.msg | default('')"
    fail_msg: pgBackRest needs libssh2, which is in EPEL. Enable EPEL on this host, and run the playbook again.
    quiet: true
