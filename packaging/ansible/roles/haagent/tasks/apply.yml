---
- name: Install the packages
  ansible.builtin.import_tasks: packages.yml

- name: Install the certificates
  ansible.builtin.import_tasks: certificates.yml

- name: Set up etcd
  ansible.builtin.include_tasks: etcd.yml
  when: _haagent_is_etcd

- name: Set up pgBackRest
  ansible.builtin.include_tasks: pgbackrest.yml
  when: haagent_backup | length > 0

- name: Set up the members
  ansible.builtin.include_tasks: member.yml
  when: _haagent_is_member
