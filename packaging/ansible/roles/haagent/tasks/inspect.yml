---
- name: Identify the operating system
  ansible.builtin.import_tasks: platform.yml

- name: Fetch HaAgent's package
  ansible.builtin.import_tasks: fetch_package.yml

- name: Check that all hosts take part
  ansible.builtin.assert:
    that: ansible_play_batch | sort == groups[haagent_group] | difference(_haagent_leaving) | sort
    fail_msg: >-
      The play must have exactly the hosts of the group {{ haagent_group }}. Run it without --limit and serial, and
      pass haagent_remove only to the playbook remove_member.
    quiet: true

- name: Read the state of the host
  haagent.cluster.host_info:
    data_dir: "{{ _haagent_data_dir }}"
    wal_dir: "{{ _haagent_wal_dir }}"
    source_dir: "{{ haagent_copy_from.path | default('') }}"
    revocation_list: "{{ _haagent_crl_file }}"
    etcd_dir: "{{ _haagent_etcd_dir }}"
    state_dir: "{{ _haagent_state_dir }}"
    certificates:
      - "{{ _haagent_ca_file }}"
      - "{{ _haagent_member_pem }}"
      - "{{ _haagent_pooler_pem }}"
      - /etc/haagent/tls/etcd.pem
      - /etc/haagent/tls/etcd-root.pem
    inputs: "{{ _haagent_inputs }}"
  register: _haagent_info
  no_log: true

- name: Describe the host
  ansible.builtin.set_fact:
    _haagent_self: "{{ _haagent_info.host | combine(_haagent_settings) }}"
  vars:
    _haagent_candidates: "{{ [ansible_host | default(inventory_hostname), ansible_facts.default_ipv4.address | default('')] }}"
    _haagent_settings:
      name: "{{ inventory_hostname }}"
      address: "{{ haagent_address or _haagent_candidates | select('in', ansible_facts.all_ipv4_addresses) | first | default('') }}"
      is_member: "{{ _haagent_is_member }}"

- name: Share the descriptions
  ansible.builtin.set_fact:
    _haagent_hosts: "{{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, '_haagent_self'))) }}"
  no_log: true

- name: Assign the hosts
  ansible.builtin.set_fact:
    # The first member runs the commands for the whole cluster, so one with data is preferred.
    _haagent_members: "{{ (_haagent_with_data + _haagent_hosts.values() | list) | selectattr('is_member') | map(attribute='name') | unique | list }}"
    _haagent_etcd_members: "{{ [] if haagent_dcs else haagent_etcd_hosts | reject('in', _haagent_leaving) | list or _haagent_etcd_default }}"
    _haagent_version: >-
      {{ _haagent_with_data | map(attribute='version') | max | default(haagent_postgresql_version or _haagent_default_version) }}
  vars:
    _haagent_etcd_default: "{{ ((_haagent_with_etcd_data + ansible_play_hosts) | unique | list)[: [3, _haagent_with_etcd_data | length] | max] }}"

- name: List the components of the host
  ansible.builtin.set_fact:
    _haagent_components: "{{ _haagent_wanted | map(attribute='name') | list }}"
    _haagent_wanted_ports: "{{ _haagent_wanted | map(attribute='ports') | flatten | map('extract', _haagent_ports) | map('int') | list }}"
    _haagent_new_components: "{{ _haagent_wanted | map(attribute='name') | reject('in', _haagent_host.applied + _haagent_passive) | list }}"
  vars:
    _haagent_wanted: "{{ _haagent_all_components | selectattr('wanted') | list }}"
    _haagent_passive: "{{ ['web'] + _haagent_host.record.components | default([]) | intersect(['pgbackrest']) }}"

# The key is empty if the inventory supplies one, or if this controller lacks the key of the cluster's CA.
- name: Read or generate the key of the CA # noqa: run-once[task]
  ansible.builtin.set_fact:
    _haagent_generated_key: >-
      {{ '' if haagent_ca_key
         else lookup('ansible.builtin.file', _haagent_generated_key_file, rstrip=false) if _haagent_generated_key_file is file
         else '' if _haagent_stored_secrets | selectattr('ca', 'defined') | list
         else '' | haagent.cluster.new_key }}
  run_once: true
  no_log: true

- name: Generate the missing secrets # noqa: run-once[task]
  ansible.builtin.set_fact:
    _haagent_secrets: >-
      {{ _haagent_stored_secrets
         | haagent.cluster.complete_secrets(names=_haagent_own_users + _haagent_generated_users,
                                            rotated=_haagent_own_users if haagent_rotate_passwords | bool else [],
                                            ca_key=_haagent_generated_key) }}
  run_once: true
  no_log: true
