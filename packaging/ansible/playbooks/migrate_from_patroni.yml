---
- name: Replace Patroni with HaAgent
  hosts: "{{ haagent_group | default('haagent') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the role
      ansible.builtin.import_role:
        name: haagent.cluster.haagent
        tasks_from: migrate
      vars:
        ansible_pipelining: true
        haagent_migrate_to: haagent
