---
- name: Rotate the cluster's own passwords
  hosts: "{{ haagent_group | default('haagent') }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the role
      ansible.builtin.import_role:
        name: haagent.cluster.haagent
      vars:
        ansible_pipelining: true
        haagent_rotate_passwords: true
