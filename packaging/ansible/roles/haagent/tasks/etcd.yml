---
- name: Configure etcd
  ansible.builtin.template:
    src: "{{ item | basename }}.j2"
    dest: "{{ item }}"
    mode: "0644"
  loop: [/etc/haagent/etcd.env, /etc/haagent/tls/etcd-ca.crt]
  register: _haagent_etcd_configured

- name: Give a new member of etcd the revoked certificates
  ansible.builtin.include_tasks: etcd_revoke.yml
  vars:
    _haagent_valid_certificates: "{{ (_haagent_old_files + _haagent_new_files) | map('dict2items') | flatten | map(attribute='value') | list }}"
  when: _haagent_host.revocation_list == ''

- name: Install the command haagent-etcdctl
  ansible.builtin.template:
    src: haagent-etcdctl.j2
    dest: "{{ _haagent_etcdctl }}"
    mode: "0755"

- name: Start the initial or existing members of etcd
  ansible.builtin.include_tasks: etcd_start.yml
  vars:
    _haagent_etcd_peers: >-
      {% for name in _haagent_etcd_members %}{{ name }}=https://{{ _haagent_hosts[name].address }}:{{ _haagent_ports.etcd_peer }} {% endfor %}
  when: _haagent_etcd_is_new or _haagent_host.has_etcd_data

- name: Add the new members of etcd, one at a time
  ansible.builtin.include_tasks: etcd_join.yml
  loop: "{{ [] if _haagent_etcd_is_new or ansible_check_mode else _haagent_learners + _haagent_without_data }}"
  loop_control:
    loop_var: _haagent_turn
  vars:
    _haagent_without_data: "{{ _haagent_etcd_members | reject('in', _haagent_with_etcd_data) | list }}"
    _haagent_states: "{{ _haagent_etcd_members | map('extract', hostvars) | map(attribute='_haagent_etcd_health.stdout', default='') | list }}"
    _haagent_learners: "{{ _haagent_etcd_members | zip(_haagent_states) | selectattr(1, 'contains', ', false, true, ') | map('first') | list }}"

- name: Restart etcd for its new settings
  ansible.builtin.include_tasks: etcd_restart.yml
  when:
    - _haagent_host.has_etcd_data and 'etcd' in _haagent_host.active
    - _haagent_etcd_configured is changed or 'etcd' in _haagent_host.unapplied

- name: Limit the agents to the keys of their cluster
  ansible.builtin.import_tasks: etcd_users.yml
  when: inventory_hostname == _haagent_etcd_members[0]
