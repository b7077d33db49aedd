---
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
