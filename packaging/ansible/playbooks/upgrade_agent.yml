---
- name: Upgrade HaAgent without a restart of PostgreSQL
  hosts: "{{ haagent_group | default('haagent') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the role
      ansible.builtin.import_role:
        name: haagent.cluster.haagent
        tasks_from: upgrade_agent
      vars:
        ansible_pipelining: true
