---
- name: Inspect the hosts
  ansible.builtin.import_tasks: inspect.yml

- name: Check the variables and the hosts
  ansible.builtin.import_tasks: check.yml

- name: Report what check mode cannot simulate
  ansible.builtin.debug:
    msg: The checks have passed. A real run would set up {{ _haagent_new_components | join(', ') }} on this host.
  changed_when: true
  when: ansible_check_mode and _haagent_new_components | length > 0

- name: Report a host that has missed a recovery
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} has missed a recovery. It joins the new etcd, and is rebuilt unless it already replicates."
  changed_when: ansible_check_mode
  when: inventory_hostname in _haagent_returned

- name: Apply the variables
  ansible.builtin.include_tasks: apply.yml
  when:
    - not (ansible_check_mode and ansible_play_hosts | map('extract', hostvars, '_haagent_new_components') | flatten)
    - not (ansible_check_mode and _haagent_returned)
